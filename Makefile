# The project's commands. On a bare Debian: apt-get install make ca-certificates.
GO ?= go
# Everything is compiled as a release is, including the programs that tests build. Each other
# combination of flags would compile all packages again, which takes minutes with an empty cache.
export CGO_ENABLED := 0
export GOFLAGS := $(shell $(GO) env GOFLAGS 2>/dev/null) -trimpath
RIG_TOOL = $(GO) run ./tests/rig/cmd/rig
RELEASE = $(GO) run ./tools/release/cmd/release

# A command fails when any part of its pipe does.
SHELL = bash
.SHELLFLAGS = -o pipefail -c

.PHONY: build quick unit vet test test-all test-slow test-race test-releases vet-tofu test-sandbox flake-check demo faults soak soak-data boots bench bench-delta bench-fleet bench-map bench-edit bench-builds tofu deps dist dist-verify notes docs errors pictures screens manual fmt lint fuzz

# The compiler, the linker and the tests then spend much less time on garbage collection. Benchmarks keep Go's default.
quick unit vet test test-slow test-race test-releases staticcheck test-scenarios race-rollouts race-packages: export GOGC ?= 400

# TEST_TIER chooses the tests: quick (the default), ci or all. Tests name their tier with tooltest.Slow and tooltest.Weekly.
test-all test-slow test-releases race-rollouts boots tofu screens properties mutants: export TEST_TIER = all

build: ## compiles the program into bin/
	$(GO) build -ldflags "-X github.com/deploy-ssh/deploy-ssh/internal/cli.Version=$$($(RELEASE) version)" -o bin/deploy-ssh ./cmd/deploy-ssh

# Many quick tests wait for child processes, so more packages run at once than a small machine has processors.
MANY_PACKAGES = $$(($$(getconf _NPROCESSORS_ONLN 2>/dev/null || nproc) + 2))

quick: vet ## format, vet and the quick unit tests, for each change: no real hosts
	$(GO) test -short -vet=off -p $(MANY_PACKAGES) ./...

# Without ./tests, whose rig compiles only for Linux. The usual TMPDIR of macOS is too long for the sockets of tests.
unit: ## vet and unit tests of the program alone; works on macOS too
	$(GO) vet ./cmd/... ./internal/... ./tests/helpers/... ./tools/...
	TMPDIR=/tmp TEST_TIER=ci $(GO) test -short ./cmd/... ./internal/... ./tests/helpers/... ./tools/...

vet:
	@out=$$(gofmt -l .); [ -z "$$out" ] || { echo "not gofmt-ed: $$out"; exit 1; }
	$(GO) vet ./...

# RACE=1 adds the race detector. It needs cgo, but the programs that tests build keep the flags of a release.
# Without GORACE, each test binary would sleep for a second before it exits.
RACE_TEST = CGO_ENABLED=1 GORACE="atexit_sleep_ms=0 $$GORACE" $(GO) test -race -exec 'env CGO_ENABLED=0'
GO_TEST = $(if $(filter 1,$(RACE)),$(RACE_TEST),$(GO) test)

# The tests with real hosts take longest and often wait, so they begin first, and the others run beside them. Of a package's
# parallel tests, Go starts those in the last files first: a long one belongs there. Go prints in the order of the packages.
# Without Go's test cache, which doesn't see the sources of what tests build with `go build`.
# CI is set, so that a test that depends on it fails for its author too.
# Each scenario has a rig of its own, and all packages share the limit. A larger machine can run more at once: make test PARALLEL=8.
PARALLEL = 4
IS_QUICK = $(filter quick,$(or $(TEST_TIER),quick))
PACKAGES_AT_ONCE = $(if $(IS_QUICK),$(MANY_PACKAGES),2)
TESTS = CI=true RIG_SLOTS=$(PARALLEL) $(GO_TEST) -vet=off -count=1 -p $(PACKAGES_AT_ONCE) -parallel $(PARALLEL) -timeout 150m $(TESTFLAGS)
SUITE = RIG=required $(TESTS)

# With RIG=required, a machine that can't have real hosts fails in deps.
test: ## format, vet and the quick tests; as root on Debian, also the main scenarios on real hosts; RACE=1 adds the race detector
	@obstacles=$$($(RIG_TOOL) obstacles) || exit; \
	  if [ -z "$$obstacles" ] || [ "$$RIG" = required ]; then target=with-hosts; else target=without-hosts; fi; \
	  $(MAKE) --no-print-directory $$target && bash tests/left-out.sh "$$obstacles"

.PHONY: with-hosts without-hosts test-scenarios
with-hosts:
	$(MAKE) --jobs=2 --output-sync deps vet
	$(SUITE) ./tests/scenario/... ./tests/... ./...

without-hosts: vet
	$(TESTS) ./...

test-all: ## everything in .ci/run, the weekly tests, and test-sandbox
	.ci/run

test-slow: deps ## the tests of all tiers, without the other stages of test-all; RACE=1 adds the race detector
	$(SUITE) ./tests/scenario/... ./tests/... ./...

test-scenarios: export TEST_TIER ?= ci
test-scenarios: deps ## only CI's scenarios; RIG_SUITE=forky chooses another Debian release for their hosts
	$(SUITE) ./tests/scenario/... ./tests/releases

test-releases: deps ## takes over hosts from every release, and not only from the oldest and the newest; run it before a release
	$(SUITE) ./tests/releases -all-releases

# The packages that start goroutines.
CONCURRENT = $(sort $(dir $(shell grep -rlE --include='*.go' --exclude='*_test.go' 'sourcegraph/conc|\.Go\b|go func' ./internal)))

# The scenarios mostly wait, so the packages run beside them. Both need the program's packages, which are compiled first.
test-race: deps ## the race detector, on the quick tests of the concurrent packages and on two rollouts with real hosts
	CGO_ENABLED=1 $(GO) build -race ./internal/cli
	$(MAKE) --jobs=2 --output-sync race-rollouts race-packages

.PHONY: race-rollouts race-packages
race-rollouts race-packages: RACE = 1

# These scenarios deploy hosts side by side. They are marked as weekly, so that CI runs them only here.
race-rollouts:
	$(SUITE) -run '^(TestRollout|TestWatchOfARollout)$$' ./tests/scenario

race-packages: PARALLEL = 2
race-packages: PACKAGES_AT_ONCE = 2
race-packages:
	TEST_TIER=quick $(SUITE) -short $(CONCURRENT)

# Named by their files, the tests compile in the project's own module, which spares the download of OpenTofu.
vet-tofu:
	$(GO) vet tests/tofu/*_test.go

test-sandbox: ## runs the unit tests as the flake's check go does: in Nix's sandbox, with the newest Nix and OpenSSH of Debian
	tests/sandbox/build.sh $(TESTFLAGS)

# One process that evaluates all checks keeps their memory while the virtual machines run.
NIX_SYSTEM = $$(nix eval --impure --raw --expr builtins.currentSystem)
CHECKS ?= $$(nix eval --raw .\#checks.$$system --apply 'all: toString (builtins.attrNames all)')

flake-check: ## builds the flake's checks one at a time, which needs less memory than nix flake check; CHECKS='go modules' selects some
	@system=$(NIX_SYSTEM) && checks="$(CHECKS)" && [ -n "$$checks" ] || exit 1; \
	  failed=; for check in $$checks; do \
	    echo "checks.$$system.$$check"; \
	    nix build --no-link --print-build-logs ".#checks.$$system.$$check" || failed="$$failed $$check"; \
	  done; \
	  [ -z "$$failed" ] || { echo "failed checks:$$failed" >&2; exit 1; }

demo: deps ## makes three real hosts, updates them one after the other and leaves them running
	$(GO) build -buildvcs=false -o bin/rig ./tests/rig/cmd/rig
	bin/rig demo

faults: deps ## prints the fault matrix: what goes wrong × the verdict, with the time until it is known
	@RIG=required $(GO) test -timeout 40m -count=1 -v -run 'TestFaults|TestBootLoaders|TestGoals|TestContainer|TestRollbackAndStatus' ./tests/scenario | grep -v -e '^=== ' -e '^ *rig '

soak: deps ## 1,000 deploys over 20 hosts with faults at random moments: is every verdict true, does anything leak? needs an idle machine
	$(GO) run ./tests/soak $(SOAK)

soak-data: deps ## 500 deploys of services that keep writing, some with the real PostgreSQL: is any acknowledged write lost? needs micromamba
	$(GO) run ./tests/soak -way data -postgres -hosts 6 -deploys 500 $(SOAK)

# In its folder, because only there does go test print output at once.
boots: ## starts machines in qemu with real boot loaders: which system starts, and does a host recover from a bad trial boot? needs an idle machine
	cd tests/boots && BOOTS=required $(GO) test -count=1 -parallel 2 -timeout 3h

bench: bench-delta ## compares copies by deploy-ssh and by Nix over three links; takes over an hour on an idle machine, and continues where it was stopped
	$(GO) run ./tests/bench $(BENCH)
	$(GO) run ./tests/bench -paths 3000 -mib 600 -cases full $(BENCH)
	$(GO) run ./tests/bench -paths 1 -mib 500 -cases full -links loopback $(BENCH)

bench-delta: deps ## compares --delta auto with always and never, on real packages; takes 15 minutes on an idle machine
	$(GO) run ./tests/bench/delta $(DELTA)

HOSTS ?= 20
bench-fleet: deps ## measures runs over many hosts (HOSTS=100): time, CPU, memory and processes; needs an idle machine
	$(GO) run ./tests/bench/fleet -hosts $(HOSTS)
	$(GO) run ./tests/bench/fleet -hosts $(HOSTS) -rtt 50ms -loop

tofu: deps ## tests the OpenTofu modules with the real tofu; without micromamba, building that takes minutes the first time
	GO=$(GO) RIG=required tests/tofu/with-tofu.sh $(GO) test -count=1 -timeout 45m -v tests/tofu/*_test.go

bench-map: ## measures a map of a thousand nodes, and the second run of an unchanged flake
	$(GO) test -run '^$$' -bench 'ThousandNodes|UnchangedFlake' -benchtime 5x ./internal/cli

bench-edit: build ## deploys edits to your own host, beside nixos-rebuild and the bare commands: make bench-edit EDIT='-module FILE FLAKE#NAME HOST'
	$(GO) run ./tests/bench/edit -program bin/deploy-ssh $(EDIT)

bench-builds: build ## times a fleet's build beside one nix build; BUILDS='-other PROGRAM' also compares with another build of deploy-ssh
	$(GO) run ./tests/bench/builds -program bin/deploy-ssh $(BUILDS)

deps: ## installs what this machine lacks, and builds the hosts' root file system
	$(RIG_TOOL) deps

dist: ## makes archives for Linux and (untested) Darwin in dist/, with manual, completions and checksums
	$(RELEASE) dist

dist-verify: ## makes the archives twice, from two folders and with two caches, and compares the bytes
	$(RELEASE) verify

notes: ## writes what CHANGELOG.md says about VERSION to dist/notes.md
	@mkdir -p dist
	$(RELEASE) notes "$(VERSION)" >dist/notes.md

docs: ## writes the man pages, the reference and the tables of the guides from the program
	$(GO) run ./tools/docs/cmd/docs

errors: ## writes docs/errors.md from failures on a real host
	RIG=required $(GO) test ./tests/scenario -run TestErrorsDocument -update-errors

pictures: ## draws the manual's pictures from a real build, plan and failed deploy
	RIG=required $(GO) test -count=1 ./tests/scenario -run TestPictures -update-pictures
	$(GO) test -count=1 ./tests/vm -run TestBuildView/machine -update-pictures

screens: ## regenerates everything that a changed screen or message outdates; read the diff afterwards
	$(GO) test -count=1 ./internal/screen ./internal/screen/plan -update
	$(GO) test -count=1 ./internal/cli -run TestScreens -update
	$(MAKE) errors pictures docs

manual: ## builds the manual as a searchable site in dist/manual, and checks its links
	tools/manual/with-mdbook.sh $(GO) run ./tools/manual/cmd/manual dist/manual

fmt:
	gofmt -w .

# tests/lint/README.md explains these. With a version, `go run` leaves go.mod alone.
STATICCHECK = v0.8.2
GOVULNCHECK = v1.11.0
GOSEC = v2.31.0
SHELLCHECK = 0.9.0
.PHONY: shellcheck staticcheck gosec govulncheck

lint: ## runs four linters, each a target of its own; they need the network
	@$(MAKE) --keep-going --no-print-directory shellcheck staticcheck gosec govulncheck

shellcheck:
	tests/lint/scripts.sh $(SHELLCHECK)

staticcheck:
	$(GO) run honnef.co/go/tools/cmd/staticcheck@$(STATICCHECK) ./...

# Reads the packages that we ship. G304 reports every file whose name is a variable, and users name our files.
gosec:
	shipped=$$($(GO) list -deps -f '{{if and .Module .Module.Main}}{{.Dir}}{{end}}' ./cmd/deploy-ssh) && \
	  $(GO) run github.com/securego/gosec/v2/cmd/gosec@$(GOSEC) -terse -exclude G304 -nosec-require-rules -nosec-require-justification $$shipped

# VULNDB=file:///FOLDER names a copy of the database.
govulncheck:
	$(GO) run golang.org/x/vuln/cmd/govulncheck@$(GOVULNCHECK) $(if $(VULNDB),-db '$(VULNDB)') ./...

FUZZTIME = 30s

fuzz: ## runs each fuzz test for half a minute, or for FUZZTIME
	@failed=; for target in $$(grep -ro --include='*_test.go' '^func Fuzz[[:alnum:]_]*' . | sed 's,/[^/]*:func ,:,' | sort); do \
	    echo "$$target"; \
	    $(GO) test -run '^$$' -fuzz "^$${target#*:}\$$" -fuzztime $(FUZZTIME) $(TESTFLAGS) "$${target%:*}" || failed="$$failed $$target"; \
	  done; \
	  [ -z "$$failed" ] || { echo "failed fuzz tests:$$failed" >&2; exit 1; }

.PHONY: properties mutants

properties: ## runs the packages that have property tests with new seeds; TEST_SEED=N repeats a run
	export TEST_SEED=$${TEST_SEED:-$$(date +%s)}; echo "TEST_SEED=$$TEST_SEED"; \
	  $(GO) test -count=1 -timeout 60m $(TESTFLAGS) $(sort $(dir $(shell grep -rlF --include='*_test.go' tooltest.Seed .)))

GREMLINS = v0.6.0
MUTATED = host verdict decide/advice verdict/lastchange compare/upgrade decide/job decide/freeze decide/rollback decide/secrets decide/boot decide/generations decide/containers decide/stale decide/upgrades decide/colleagues decide/lock decide/record decide/status nodemap/rollout compare/danger util/redact hostkeys host/bootmenu

# The skipped tests are about huge inputs, and take longer than all others together.
mutants: ## plants a sample of mistakes in the code that decides about safety: do its own tests notice? see tools/mutants/README.md
	GOBIN='$(CURDIR)/bin' $(GO) install github.com/go-gremlins/gremlins/cmd/gremlins@$(GREMLINS)
	$(GO) run ./tools/mutants -gremlins '$(CURDIR)/bin/gremlins' -skip '^(TestRepetition|TestHostWithEndlessUnits)$$' $(MUTANTS) $(addprefix internal/,$(MUTATED))
