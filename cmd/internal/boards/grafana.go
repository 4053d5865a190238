package boards

import (
	"encoding/json"
	"io"
)

// dashboard is the part of Grafana's data model that is used here. Grafana fills in the rest.
type dashboard struct {
	UID           string        `json:"uid"`
	Title         string        `json:"title"`
	Description   string        `json:"description"`
	Tags          []string      `json:"tags"`
	SchemaVersion int           `json:"schemaVersion"`
	Refresh       string        `json:"refresh"`
	Time          timeRange     `json:"time"`
	Templating    templating    `json:"templating"`
	Panels        []shownPanel  `json:"panels"`
	Annotations   annotationSet `json:"annotations"`
}

type annotationSet struct {
	List []struct{} `json:"list"`
}

type timeRange struct {
	From string `json:"from"`
	To   string `json:"to"`
}

type templating struct {
	List []variable `json:"list"`
}

type variable struct {
	Name       string      `json:"name"`
	Label      string      `json:"label"`
	Type       string      `json:"type"`
	Query      string      `json:"query"`
	Datasource *datasource `json:"datasource,omitempty"`
	Refresh    int         `json:"refresh,omitempty"` // 2: with the time range
	IncludeAll bool        `json:"includeAll,omitempty"`
	AllValue   string      `json:"allValue,omitempty"`
	Multi      bool        `json:"multi,omitempty"`
	Current    *selected   `json:"current,omitempty"`
}

type selected struct {
	Text  string `json:"text"`
	Value string `json:"value"`
}

type datasource struct {
	Type string `json:"type"`
	UID  string `json:"uid"`
}

type shownPanel struct {
	ID          int          `json:"id"`
	Type        string       `json:"type"`
	Title       string       `json:"title"`
	Description string       `json:"description,omitempty"`
	GridPos     place        `json:"gridPos"`
	Datasource  *datasource  `json:"datasource,omitempty"`
	Targets     []target     `json:"targets,omitempty"`
	FieldConfig *fieldConfig `json:"fieldConfig,omitempty"`

	// Of a row; the panels below it belong to it as long as it is open.
	Collapsed *bool       `json:"collapsed,omitempty"`
	Panels    *[]struct{} `json:"panels,omitempty"`
}

type place struct {
	X int `json:"x"`
	Y int `json:"y"`
	W int `json:"w"`
	H int `json:"h"`
}

type target struct {
	RefID        string `json:"refId"`
	Expr         string `json:"expr"`
	LegendFormat string `json:"legendFormat,omitempty"`
}

type fieldConfig struct {
	Defaults struct {
		Unit string `json:"unit"`
		Min  int    `json:"min"`
	} `json:"defaults"`
}

// dashboardWidth is Grafana's number of columns.
const dashboardWidth = 24

var prometheus = &datasource{"prometheus", "${datasource}"}

// choice is the variable for a label. All also matches the series that lack the label.
func choice(label, title, selector string) variable {
	return variable{
		Name:       label,
		Label:      title,
		Type:       "query",
		Query:      "label_values(raftmq_serving" + selector + ", " + label + ")",
		Datasource: prometheus,
		Refresh:    2,
		IncludeAll: true,
		AllValue:   ".*",
		Multi:      true,
		Current:    &selected{"All", "$__all"},
	}
}

func writeDashboard(out io.Writer) error {
	d := dashboard{
		UID:           "raftmq",
		Title:         "raftmq",
		Description:   "Made by raftmq generate grafana.",
		Tags:          []string{"raftmq", "rocketmq"},
		SchemaVersion: 39,
		Refresh:       "30s",
		Time:          timeRange{"now-1h", "now"},
		Annotations:   annotationSet{[]struct{}{}},
		Templating: templating{[]variable{
			{Name: "datasource", Label: "Prometheus", Type: "datasource", Query: "prometheus"},
			choice("namespace", "Namespace", ""),
			choice("helm_release", "Helm release", `{namespace=~"$namespace"}`),
			choice("cluster", "Cluster", releaseSelector),
			choice("broker_group", "Broker group", `{`+chosenReleases+`, cluster=~"$cluster"}`),
		}},
	}

	y := 0
	for _, r := range dashboardRows {
		d.add(shownPanel{
			Type:      "row",
			Title:     r.title,
			GridPos:   place{0, y, dashboardWidth, 1},
			Collapsed: new(bool),
			Panels:    &[]struct{}{},
		})
		y = d.addRow(r.panels, y+1)
	}

	e := json.NewEncoder(out)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	return e.Encode(d)
}

func (d *dashboard) add(p shownPanel) {
	p.ID = len(d.Panels) + 1
	d.Panels = append(d.Panels, p)
}

// addRow places panels side by side from y on, and returns where the next row begins.
func (d *dashboard) addRow(panels []panel, y int) int {
	x, height := 0, 0
	for _, p := range panels {
		at := place{x, y, 8, 8}
		if p.number {
			at.W, at.H = 4, 4
		}
		if x+at.W > dashboardWidth {
			at.X, at.Y = 0, y+height
		}
		x, y, height = at.X+at.W, at.Y, at.H
		d.add(p.shown(at))
	}
	return y + height
}

func (p panel) shown(at place) shownPanel {
	m, q := metrics[p.metric], p.query
	if q == nil {
		made := queryOf(p.metric)
		q = &made
	}
	s := shownPanel{
		Type:        "timeseries",
		Title:       p.title,
		Description: m.Help,
		GridPos:     at,
		Datasource:  prometheus,
		FieldConfig: &fieldConfig{},
		Targets:     []target{{RefID: "A", Expr: q.expr, LegendFormat: q.legend}},
	}
	if p.number {
		s.Type = "stat"
	}
	s.FieldConfig.Defaults.Unit = unitOf(m)
	return s
}
