package console

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"sync/atomic"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/internal/admin"
)

// quotaRates has the limits of a quota as raftmq quota set takes them, such as "600/min" or "10MiB/s". As the body of
// PUT /v1/quotas/{subject}, an empty field leaves its limit as it is, and "unlimited" removes it.
type quotaRates struct {
	SendMessages    string `json:"send_messages,omitempty"`
	SendBytes       string `json:"send_bytes,omitempty"`
	ConsumeMessages string `json:"consume_messages,omitempty"`
	ConsumeBytes    string `json:"consume_bytes,omitempty"`
}

// quotaField is one field of quotaRates.
type quotaField struct {
	name, limit string
	text        *string
}

func (q *quotaRates) fields() []quotaField {
	return []quotaField{
		{"send_messages", admin.LimitSendMessages, &q.SendMessages}, {"send_bytes", admin.LimitSendBytes, &q.SendBytes},
		{"consume_messages", admin.LimitConsumeMessages, &q.ConsumeMessages}, {"consume_bytes", admin.LimitConsumeBytes, &q.ConsumeBytes},
	}
}

// listedQuota is the quota of a user, a topic or a consumer group in one broker group.
type listedQuota struct {
	Subject string     `json:"subject"`
	Limits  quotaRates `json:"limits"`
}

func (h *accessHandler) getQuotas() http.HandlerFunc {
	return serveQuery(h.router, nil, func(i *broker.Inspector, _ *http.Request) ([]listedQuota, bool, error) {
		quotas, all := i.Quotas(), []listedQuota{}
		for _, subject := range slices.Sorted(maps.Keys(quotas)) {
			q := listedQuota{Subject: subject}
			for _, f := range q.Limits.fields() {
				if rate := quotas[subject][f.limit]; rate > 0 {
					*f.text = admin.FormatLimit(f.limit, rate)
				}
			}
			all = append(all, q)
		}
		return all, true, nil
	})
}

func putQuota(r *http.Request, rates quotaRates) (change, error) {
	subject, err := admin.ParseQuotaSubject(r.PathValue("subject"))
	if err != nil {
		return nil, badParameter{"subject", err}
	}

	limits := admin.QuotaLimits{}
	for _, f := range rates.fields() {
		if *f.text == "" {
			continue
		}
		if limits[f.limit], err = admin.ParseLimit(f.limit, *f.text); err != nil {
			return nil, badParameter{f.name, err}
		}
	}
	if err := limits.Check(subject); err != nil {
		return nil, badParameter{"subject", err}
	}

	return func(ctx context.Context, in targets) admin.Results {
		var exists atomic.Bool
		asked := in.Each(ctx, func(ctx context.Context, leader admin.Leader) error {
			quotas, err := admin.ListQuotas(ctx, leader, subject.String())
			if slices.ContainsFunc(quotas, func(q admin.Quota) bool { return q.SubjectExists }) {
				exists.Store(true)
			}
			return err
		})
		if exists.Load() {
			return in.Change(ctx, admin.Request(admin.CodeSetQuota, &admin.QuotaHeader{Subject: subject.String(), Limits: limits}, nil))
		}
		why := asked.Err()
		if why == nil {
			why = badParameter{"subject", say("no_subject", "{subject} does not exist", "subject", subject.String())}
		}
		for i := range asked {
			asked[i].Status, asked[i].Err = admin.Failed, why
		}
		return asked
	}, nil
}

func deleteQuota(r *http.Request, _ struct{}) (change, error) {
	subject, err := admin.ParseQuotaSubject(r.PathValue("subject"))
	if err != nil {
		return nil, badParameter{"subject", err}
	}
	return func(ctx context.Context, in targets) admin.Results {
		return in.Change(ctx, admin.Request(admin.CodeDeleteQuota, &admin.QuotaHeader{Subject: subject.String()}, nil))
	}, nil
}
