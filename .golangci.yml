# Linters for make lint, in the version that tools/tools.mk names. tools/lint leaves out what code of commit 0d7d581 already had
# (tools/lint/0d7d581.txt), so that only changed code is judged, also in a checkout without history.
version: "2"
run:
  timeout: 0s # the first run on a new machine takes minutes
linters:
  default: standard
  enable: [bodyclose, errorlint, revive]
  settings:
    errcheck:
      exclude-functions: # answers of servers in tests: a client that is gone is told nothing
        - io.WriteString
        - (net/http.ResponseWriter).Write
        - (*encoding/json.Encoder).Encode(net/http.ResponseWriter)
    staticcheck:
      checks: [all, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022, -QF1001, -QF1008] # the default ones, without two that only suggest another form
    revive:
      rules: # the default ones, but for those that refuse this project's style
        - name: blank-imports
        - name: context-as-argument
        - name: context-keys-type
        - name: dot-imports
        - name: error-naming
        - name: error-return
        - name: error-strings
        - name: errorf
        - name: increment-decrement
        - name: indent-error-flow
        - name: package-comments
        - name: range
        - name: receiver-naming
        - name: superfluous-else
        - name: unexported-return
        - name: unreachable-code
        - name: unused-parameter
        - name: var-declaration
        - name: var-naming
        # empty-block: a loop may have all its work in its head
        # exported: constants have their comments behind them, and methods whose name says all have none
        # time-naming: Min at the end means the least, not minutes
        # redefines-builtin-id: a bound is called max, and a method clear
  exclusions:
    rules:
      - path: _test\.go # tests ask through functions that read and close the body
        linters: [bodyclose]
      - path: node/guide/ # an example shows fields by their names
        text: S1016
      - path: actors/format/parse/duration.go # M is what was written
        text: ST1005
      - path: node/compat/ # it reads a file that this project wrote
        text: SA1019
    presets: [std-error-handling] # Close after reading, and output to a terminal: there is nobody to tell
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
