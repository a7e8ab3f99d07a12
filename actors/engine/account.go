package engine

import (
	"net/http"
	"strconv"
	"strings"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// statusOverloaded is sent by some gateways in place of 503.
const statusOverloaded = 529

// Engines say with different statuses that an account has no credit left. A code says it with any status. Words may also quote a prompt, so they count
// only with a status that is about the account.
var (
	creditCodes = []string{"insufficient_quota", "insufficient_user_quota", "billing_hard_limit_reached", "billing_not_active", "1113"}
	creditWords = []string{"insufficient balance", "insufficient credit", "exceeded your current quota", "credit balance is too low", "余额不足"}
)

// noCredit tells whether an error says that the engine's account has no credit.
func (e engineError) noCredit(status int) bool {
	for _, field := range strings.Fields(e.code) {
		for _, code := range creditCodes {
			if strings.EqualFold(field, code) {
				return true
			}
		}
	}
	switch status {
	case http.StatusPaymentRequired:
		return true
	case http.StatusTooManyRequests, http.StatusForbidden:
		said := strings.ToLower(e.message)
		for _, words := range creditWords {
			if strings.Contains(said, words) {
				return true
			}
		}
	}
	return false
}

// noCredit is what an engine says whose account has no credit.
type noCredit struct{ said error }

func (e noCredit) Error() string { return "the engine's account has no credit: " + e.said.Error() }
func (e noCredit) Unwrap() error { return e.said }

func noCreditFault(name string, cause error) *fault.Error {
	return fault.New(fault.Overloaded, "infer.http", name, "%w", noCredit{cause}).WithRemedy("add credit to the account")
}

// status is the HTTP status that gateways put into the code of an error that they send with status 200; 0 where there is none.
func (e engineError) status() int {
	for _, field := range strings.Fields(e.code) {
		if n, err := strconv.Atoi(field); err == nil && n >= 400 && n < 600 {
			return n
		}
	}
	return 0
}
