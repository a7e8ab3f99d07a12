package engine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestNoCredit(t *testing.T) {
	for _, c := range []struct {
		status int
		body   string
		want   bool
	}{
		{402, ``, true},
		{402, `{"error":{"message":"Insufficient Balance"}}`, true},
		{429, `{"error":{"message":"You exceeded your current quota, please check your plan and billing details.","type":"insufficient_quota","code":"insufficient_quota"}}`, true},
		{429, `{"error":{"code":"1113","message":"余额不足或无可用资源包,请充值。"}}`, true},
		{403, `{"error":{"message":"no quota left","type":"one_api_error","code":"insufficient_user_quota"}}`, true},
		{400, `{"error":{"message":"Billing hard limit has been reached","code":"billing_hard_limit_reached"}}`, true},
		{429, `{"error":{"code":"1308","message":"Usage limit reached for 5 hour"}}`, false},
		{429, `{"error":{"message":"Rate limit reached for requests"}}`, false},
		{400, `{"error":{"message":"cannot parse \"insufficient balance\""}}`, false},
		{500, `{"error":{"message":"insufficient balance of experts"}}`, false},
	} {
		require.Equal(t, c.want, decodeError([]byte(c.body)).noCredit(c.status), "%d %s", c.status, c.body)
	}
}

func TestNoModel(t *testing.T) {
	for body, want := range map[string]fault.Kind{
		`{"error":{"code":"1211","message":"模型不存在，请检查模型代码。"}}`:                                  fault.NotFound,
		`{"error":{"code":"model_not_found","message":"no such model"}}`:                        fault.NotFound,
		`{"error":{"message":"Model Not Exist","type":"invalid_request_error","code":"x"}}`:     fault.NotFound,
		`{"error":{"message":"the model needs a user message","type":"invalid_request_error"}}`: fault.Invalid,
	} {
		require.Equal(t, want, kindOf(400, decodeError([]byte(body))), body)
	}
}

// TestErrorsWithStatus200: some gateways put the status into the code.
func TestErrorsWithStatus200(t *testing.T) {
	for body, want := range map[string]struct {
		kind fault.Kind
		text string
	}{
		`{"error":{"message":"slow down","code":429}}`:                     {fault.Overloaded, "slow down"},
		`{"error":{"message":"no provider","code":"503"}}`:                 {fault.Overloaded, "no provider"},
		`{"error":{"message":"out of money","code":402}}`:                  {fault.Overloaded, "the engine's account has no credit"},
		`{"error":{"message":"x","code":"insufficient_quota"}}`:            {fault.Overloaded, "the engine's account has no credit"},
		`{"error":{"message":"maximum context length is 5","code":"400"}}`: {fault.TooLarge, "context"},
		`{"error":{"message":"out of memory","code":500}}`:                 {fault.Unavailable, "out of memory"},
		`{"error":{"message":"out of memory"}}`:                            {fault.Unavailable, "out of memory"},
	} {
		err := errorInAnswer("e", []byte(body))
		require.Equal(t, want.kind, fault.KindOf(err), body)
		require.ErrorContains(t, err, want.text)
	}
}
