# hearth. `make` lists what there is; ARGS passes words on to the program that a target runs.
SHELL := bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help
.DELETE_ON_ERROR:

NATIVE := $(CURDIR)/.native/lib
VENV := $(CURDIR)/.native/venv
# KServe's, MLServer's and Feast's clients, whose needs clash with the others'.
CLIENTS := $(CURDIR)/.native/venv-clients
TARGET := $(if $(CARGO_TARGET_DIR),$(CARGO_TARGET_DIR),target)
# The one place that says where the program is.
HEARTH := $(abspath $(TARGET))/debug/hearth
HEARTH_RELEASE := $(abspath $(TARGET))/release/hearth
FIGURES := $(abspath $(TARGET))/criterion
CARGO := cargo
# Without jemalloc, which takes minutes to build: for what is tried or tested, not run for real.
LEAN := --no-default-features
PYTHON := python3
ARGS ?=
SEED ?=
# What `make older` builds and `make upgrade` starts from: the newest release.
COMMIT ?= 5e8836c

# The path in the program is relative to the default target directory; this serves any other.
export LD_LIBRARY_PATH := $(if $(DUCKDB_LIB_DIR),$(DUCKDB_LIB_DIR):)$(NATIVE)$(if $(LD_LIBRARY_PATH),:$(LD_LIBRARY_PATH))
ifeq ($(shell uname -s),Linux)
export ORT_DYLIB_PATH ?= $(NATIVE)/libonnxruntime.so.1.31.1
else
export ORT_DYLIB_PATH ?= $(NATIVE)/libonnxruntime.1.31.1.dylib
export DYLD_FALLBACK_LIBRARY_PATH := $(LD_LIBRARY_PATH)
endif
# With the time of day: what a step takes stands in the log.
step = @printf '\n== %(%H:%M:%S)T  %s\n' -1 "$(1)"

.NOTPARALLEL:
.PHONY: help native venv build demo package test test-rust faults faults-long test-python test-ballista older upgrade sim sim-long lint lint-rust lint-python fmt bench bench-peers bench-serving bench-stream bench-flight soak day clean

help: ## This list
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-14s %s\n", $$1, $$2 }' $(firstword $(MAKEFILE_LIST))

native: ## Fetch DuckDB and ONNX Runtime, ready-made and checked
	@$(PYTHON) deploy/native/fetch

venv: $(VENV)/.ready $(CLIENTS)/.ready ## The Python clients that the tests use
	@deploy/python/perf_analyzer

$(VENV)/.ready: deploy/python/requirements.txt
	$(call step,Python clients into .native/venv (a minute the first time))
	@$(PYTHON) -m venv --clear $(VENV)
	@$(VENV)/bin/python -m pip install --quiet --disable-pip-version-check -r $<
	@touch $@

$(CLIENTS)/.ready: deploy/python/requirements-clients.txt
	$(call step,Clients of KServe and MLServer and Feast and ibis and dbt into .native/venv-clients (a minute the first time))
	@$(PYTHON) -m venv --clear $(CLIENTS)
	@$(CLIENTS)/bin/python -m pip install --quiet --disable-pip-version-check --no-deps -r $<
	@touch $@

build: native ## Compile everything (a quarter of an hour the first time on two cores)
	$(call step,cargo build --workspace)
	@$(CARGO) build --workspace $(LEAN)

demo: native ## A three-node cluster with a living district; ARGS=--once ends after the tour
	$(call step,cargo build)
	@CARGO="$(CARGO)" $(PYTHON) deploy/demo/build
	$(call step,hearth demo $(ARGS))
	@$(HEARTH) demo $(ARGS)

package: native ## A Debian package: the program with its libraries, and a node on loopback as a service
	$(call step,cargo build --release (a quarter of an hour the first time on two cores))
	@$(CARGO) build --release --package hearth
	$(call step,deploy/debian/build)
	@$(PYTHON) deploy/debian/build --program $(HEARTH_RELEASE) --out $(abspath $(TARGET))/debian

# All in one selection, as cargo builds a crate anew for each set of features that a selection asks for.
test: native lint-rust test-rust faults lint-python test-python sim ## Everything that CI runs
	$(call step,all tests passed)

test-rust: native ## The Rust tests; ARGS names some of them
	$(call step,cargo test --workspace)
	@$(CARGO) test --workspace $(LEAN) --no-fail-fast $(ARGS)

faults: native ## Kills, cuts, slow disks and wrong clocks for three minutes; SEED=n repeats an order
	$(call step,fault suite of 180 s)
	@HEARTH_FAULTS_S=180 SEED=$(SEED) $(CARGO) test --workspace $(LEAN) --test faults -- --ignored --nocapture --test-threads 1 fault_after_fault

faults-long: native ## The same for half an hour, and then the leader is killed 200 times
	$(call step,fault suite of 1800 s and 200 kills)
	@HEARTH_FAULTS_S=1800 SEED=$(SEED) $(CARGO) test --workspace $(LEAN) --test faults -- --ignored --nocapture --test-threads 1

test-python: native venv ## The Python clients against a cluster of the built program
	$(call step,cargo build --workspace --bins --tests)
	@$(CARGO) build --workspace $(LEAN) --bins --tests
	$(call step,pytest nodes/testing/cluster/python)
	@command -v chromium >/dev/null && command -v chromedriver >/dev/null || \
		echo "no browser here: the tests of the cockpit are skipped (apt install chromium chromium-driver)"
	@HEARTH_BIN=$(HEARTH) $(VENV)/bin/python -m pytest -q -rs --timeout 300 -p no:cacheprovider nodes/testing/cluster/python
	$(call step,pytest models/python/tests)
	@$(VENV)/bin/python -m pytest -q -rs -p no:cacheprovider models/python/tests

test-ballista: native venv ## The lake's analyses on a scheduler and two executors of Ballista, which is compiled once
	@deploy/ballista/build
	@$(CARGO) build --workspace $(LEAN) --bins --tests
	@HEARTH_BIN=$(HEARTH) $(VENV)/bin/python -m pytest -q -rs -p no:cacheprovider nodes/testing/cluster/python/test_lake_engines.py

older: native ## The program of COMMIT (5e8836c), for test-python to upgrade from
	@deploy/native/older $(COMMIT) $(abspath $(TARGET))

upgrade: older venv ## The rolling upgrade from COMMIT and back, under load; and the data of every release
	@$(CARGO) build --workspace $(LEAN) --bins --tests
	@HEARTH_BIN=$(HEARTH) HEARTH_OLDER=$(abspath .native/older/$(COMMIT)/hearth) $(VENV)/bin/python -m pytest -q -rs \
		--timeout 900 -p no:cacheprovider nodes/testing/cluster/python/test_upgrade*.py nodes/testing/cluster/python/test_released.py

# With this, tokio draws its own choices from a seed as well; for the simulation only, which is built
# by a profile of its own, beside everything else.
SIMULATE := RUSTFLAGS="--cfg tokio_unstable" RUST_BACKTRACE=0 $(CARGO) test \
	--package simulation --features sim --profile sim

sim: native ## Clusters on simulated network, disk and clock; HEARTH_SEED=7 replays one seed
	$(call step,$(or $(HEARTH_SIM_SEEDS),24) simulated clusters)
	@$(SIMULATE) -- --nocapture $(ARGS)

sim-long: native ## The same with 2000 seeds, from HEARTH_SIM_FROM or today's number on
	$(call step,2000 simulated clusters)
	@HEARTH_SIM_SEEDS=2000 HEARTH_SIM_FROM=$${HEARTH_SIM_FROM:-$$(date +%Y%m%d000)} \
		$(SIMULATE) -- --nocapture every_seed

lint-python: $(VENV)/.ready ## ruff on Python files, mypy on those that are not tests
	$(call step,ruff and mypy)
	@$(VENV)/bin/ruff check
	@$(VENV)/bin/ruff check --show-files | sed 's|^$(CURDIR)/||' | grep -v /tests/ | xargs $(VENV)/bin/mypy

lint: lint-rust lint-python ## All linters

lint-rust: native ## Format and clippy, warnings refused
	$(call step,cargo fmt --check)
	@$(CARGO) fmt --all --check
ifeq ($(notdir $(RUSTC_WORKSPACE_WRAPPER)),clippy-driver)
# Tests and simulation are looked at while they are compiled; what is left are the benches.
	$(call step,cargo build --bench with clippy as the compiler)
	@$(CARGO) build --workspace $(LEAN) --bench '*'
else
	$(call step,cargo clippy)
	@$(CARGO) clippy --workspace $(LEAN) --all-targets -- -D warnings
	@$(CARGO) clippy --package simulation --features sim --all-targets -- -D warnings
endif

fmt: ## Format the code
	@$(CARGO) fmt --all

# The program and its benches in one selection, so that nothing is compiled twice.
BENCHES := --package hearth --package benches --bench '*'
ONE_BENCH := --package hearth --package benches --bench

# What is on the PATH wins over what was fetched; Debian puts servers where only root's PATH looks.
PEERS := $(CURDIR)/.native/peers
# With huge pages, as deploy/ starts it.
MEASURE := _RJEM_MALLOC_CONF=thp:always,metadata_thp:auto HEARTH_BIN=$(HEARTH_RELEASE) CRITERION_HOME=$(FIGURES) \
	HEARTH_RIVALS=$(CURDIR)/.native/rivals \
	PATH="$$PATH:/usr/sbin:$(PEERS)/usr/bin:$(PEERS)/usr/sbin" $(CARGO) bench

# `make bench serving` is `make bench-serving`.
ifneq ($(filter serving,$(MAKECMDGOALS)),)
.PHONY: serving
bench: bench-serving
serving: ; @:
else
bench: native ## Performance tables, each figure beside its peer and its floor
	@deploy/peers/fetch
	@deploy/peers/fetch-serving
	$(call step,cargo build --release (a quarter of an hour the first time on two cores))
	@$(CARGO) build --release $(BENCHES) --bin hearth --bin summary
	$(call step,cargo bench (half an hour))
	@rm -rf $(FIGURES)
	@$(MEASURE) $(BENCHES) $(ARGS)
	$(call step,figures of this run)
	@$(abspath $(TARGET))/release/summary $(FIGURES)
	@for table in peers serving; do if [ -f $(FIGURES)/$$table.md ]; then cat $(FIGURES)/$$table.md; fi; done
endif

bench-peers: native ## Only durable events on three nodes, beside etcd and NATS JetStream
	@deploy/peers/fetch
	$(call step,cargo build --release (a quarter of an hour the first time on two cores))
	@$(CARGO) build --release $(BENCHES) --bin hearth
	$(call step,hearth beside its peers (six minutes))
	@$(MEASURE) $(ONE_BENCH) peers

bench-serving: native ## Only scores by entity, beside MLServer, Feast with Redis, and a service made by hand
	@deploy/peers/fetch-serving
	$(call step,cargo build --release (a quarter of an hour the first time on two cores))
	@$(CARGO) build --release $(BENCHES) --bin hearth
	$(call step,hearth beside its rivals in serving (six minutes); ARGS=--quick for a short look)
	@$(MEASURE) $(ONE_BENCH) serving -- $(ARGS)

bench-stream: native ## From an event to its score at a subscriber, beside NATS with Redis and ONNX Runtime
	@deploy/peers/fetch
	@deploy/peers/fetch-serving
	$(call step,cargo build --release (a quarter of an hour the first time on two cores))
	@$(CARGO) build --release $(ONE_BENCH) stream --bin hearth
	$(call step,$(or $(HEARTH_PEOPLE),416000) residents with and without models (ten minutes))
	@HEARTH_PEOPLE=$(or $(HEARTH_PEOPLE),416000) $(MEASURE) $(ONE_BENCH) stream

bench-flight: native venv ## Only Arrow Flight SQL, beside a pyarrow server and DuckDB in process
	$(call step,cargo build --release (a quarter of an hour the first time on two cores))
	@$(CARGO) build --release $(BENCHES) --bin hearth
	$(call step,$(or $(HEARTH_PEOPLE),416000) residents over Flight (five minutes))
	@$(VENV)/bin/python benches/flight.py $(HEARTH_RELEASE) $(HEARTH_PEOPLE)

soak: native ## A quarter of an hour of a whole district's events with kills: latency, cases, memory
	$(call step,cargo build --release (a quarter of an hour the first time on two cores))
	@$(CARGO) build --release $(ONE_BENCH) soak --bin hearth
	$(call step,soak of $(or $(HEARTH_MINUTES),15) minutes)
	@HEARTH_MINUTES=$(or $(HEARTH_MINUTES),15) $(MEASURE) $(ONE_BENCH) soak

day: native ## A whole district's registers into one node; then a day of it, 13 million events, into three
	$(call step,cargo build --release (a quarter of an hour the first time on two cores))
	@$(CARGO) build --release $(ONE_BENCH) first_load --bench day --bin hearth
	$(call step,the registers of $(or $(HEARTH_PEOPLE),416000) residents)
	@HEARTH_PEOPLE=$(or $(HEARTH_PEOPLE),416000) $(MEASURE) $(ONE_BENCH) first_load
	$(call step,a day of $(or $(HEARTH_PEOPLE),416000) residents)
	@HEARTH_PEOPLE=$(or $(HEARTH_PEOPLE),416000) $(MEASURE) $(ONE_BENCH) day

clean: ## Remove what was built; the libraries and clients in .native stay
	@$(CARGO) clean
