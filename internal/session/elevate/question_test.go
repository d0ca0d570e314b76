package elevate

import "testing"

func TestWhatCountsAsASecondQuestion(t *testing.T) {
	const run0 = "\x1b[1;31m==== AUTHENTICATING FOR a ====\r\n\x1b[0mAuthenticating as: b\r\nPassword: \r\n"
	for words, want := range map[string]bool{
		"Password: \nSorry, try again.\nPassword: ":                     true,
		"\x1b[1mPassword: \n\x1b[1mPassword: ":                          true,
		"Password: \n":                                                  false,
		run0 + "\x1b[1;31m":                                             false,
		run0 + "\x1b[1;31m==== AUTHENTICATION COMPLETE ====\r\n\x1b[0m": false,
	} {
		if _, again := betweenQuestions(words); again != want {
			t.Errorf("%q asks again: %v", words, again)
		}
	}
}
