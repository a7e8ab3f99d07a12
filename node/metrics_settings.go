package node

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/open-autoglm/autoglm/actors/admin/settings"
)

// settingsCollector tells what this node made of the settings that change at run time.
type settingsCollector struct {
	revisions                *settings.Settings
	revision, failed, source *prometheus.Desc
}

func newSettingsCollector(s *settings.Settings) *settingsCollector {
	d := func(name, help string) *prometheus.Desc {
		return prometheus.NewDesc("autoglm_settings_"+name, help, nil, nil)
	}
	return &settingsCollector{revisions: s,
		revision: d("revision", "Revision of the changes of settings that this node uses. It is the same on all nodes, except for a moment after a change."),
		failed:   d("failed", "1 while this node cannot apply the newest revision of the settings. It then uses the values of the previous one."),
		source:   d("source_failed", "1 while the external source of the settings is unavailable or has invalid values, on the node that reads it for the cluster. The cluster keeps its settings."),
	}
}

// Describe is part of prometheus.Collector.
func (c *settingsCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- c.revision
	ch <- c.failed
	ch <- c.source
}

// Collect is part of prometheus.Collector.
func (c *settingsCollector) Collect(ch chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v float64) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v)
	}
	flag := func(b bool) float64 {
		if b {
			return 1
		}
		return 0
	}
	a := c.revisions.Applied()
	gauge(c.revision, float64(a.Revision))
	gauge(c.failed, flag(a.Error != ""))
	gauge(c.source, flag(a.Source != nil && a.Source.Error != ""))
}
