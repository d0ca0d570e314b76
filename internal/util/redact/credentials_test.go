package redact

import (
	"strings"
	"testing"
)

func TestCredentials(t *testing.T) {
	// The part in «» must be hidden, and the rest must stay.
	for _, line := range []string{
		`Environment="DATABASE_URL=postgres://app:«hunter2»@db/app"`,
		`url = "redis://:«hun@ter»@cache:6379/0"`,
		`amqps://guest:«aGV/sb+G8=»@mq`,
		`jdbc:postgresql://db/app?user=app&password=«hunter2»&ssl=true`,
		`dsn: app:«hunter2»@tcp(db:3306)/app`,
		`Server=db;User Id=app;Password=«hunter two»;Pooling=true`,
		`host=db user=app password=«hunter2» dbname=app`,
		`Environment="DB_PASSWORD=«hunter two»"`,
		`docker run -e 'DB_PASSWORD=«hunter two»' app`,
		`{"password": «123456»}`,
		`%wheel ALL=(ALL:ALL) PASSWD: ALL`,
		`DB_PASSWORD=«hunter two»`,
		`export PGPASSWORD='«hunter two»'`,
		`AWS_SECRET_ACCESS_KEY=«/wJalr+XUtn»`,
		`  "clientSecret": "«hun\"ter»",`,
		`{"user":"app","api_key":"«hunter»","token":"«two»"}`,
		`  smtp_password: «hunter two»`,
		`'dbpassword' => '«hunter»',`,
		`<password>«hunter two»</password>`,
		`ExecStart=app --db-password «hunter» --port 80`,
		`ExecStart=app --token=«hunter» --port 80`,
		`requirepass "«hunter»"`,
		`password «hunter2»`,
		`machine example.org login ann password «hunter2»`,
		`CREATE ROLE app LOGIN PASSWORD '«it''s»';`,
		`CREATE USER app IDENTIFIED BY '«hunter»';`,
		`define('DB_PASSWORD', '«hunter»');`,
		`$config['password'] = '«hunter»';`,
		`curl -s -u ann:«hunter» https://example.org`,
		`PresharedKey = «aGVsbG8=»`,
		`proxy_set_header Authorization "Bearer «hunter2hunter2»";`,

		`ssh://git@example.org:22/repo`, `https://example.org:8443/@ann`, `PasswordAuthentication no`, `password required pam_unix.so`,
		`passwd:    files systemd`, `%wheel ALL=(ALL:ALL) NOPASSWD:SETENV: ALL`, `proxy_pass http://app;`, `PASSWORD_FILE=secret.txt`,
		`password = "/run/secrets/db"`, `TOKEN=$(cat token)`, `password: "@password@"`, `use_token = true`, `bypass=cache`, `"secret": {`,
		`ExecStart=app --ask-password --verbose`, `PublicKey = aGVsbG8=`,
	} {
		want := line
		for strings.Contains(want, "«") {
			want = want[:strings.Index(want, "«")] + Mark + want[strings.Index(want, "»")+len("»"):]
		}
		plain := strings.NewReplacer("«", "", "»", "").Replace(line)
		if got := Credentials(plain + "\n"); got != want+"\n" {
			t.Errorf("%s\n got %swant %s", plain, got, want)
		}
	}
}

func TestPasswordsInAnyURLStayOutOfLogs(t *testing.T) {
	got := Redactor{}.Text("can't reach postgres://app:hunter2@db/app or ssh://git@example.org")
	if want := "can't reach postgres://app:" + Mark + "@db/app or ssh://git@example.org"; got != want {
		t.Errorf("got %q", got)
	}
}
