package console

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
)

// patience is how long a page may take to show something on a busy machine.
const patience = 2 * time.Minute

// page is an open page of a browser.
type page struct {
	t     *testing.T
	ctx   context.Context
	admin string // address of the node that serves it
}

// open starts a browser in a language. What a page complains of fails the test.
func open(t *testing.T, admin, language string) *page {
	t.Helper()
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.NoSandbox, chromedp.Flag("lang", language), chromedp.Flag("accept-lang", language), chromedp.WindowSize(1300, 900), chromedp.WSURLReadTimeout(patience))
	allocated, cancel := chromedp.NewExecAllocator(t.Context(), options...)
	t.Cleanup(cancel)
	ctx, cancel := chromedp.NewContext(allocated)
	t.Cleanup(cancel)
	chromedp.ListenTarget(ctx, func(event any) {
		switch e := event.(type) {
		case *runtime.EventExceptionThrown:
			t.Errorf("exception in the page: %s", e.ExceptionDetails.Error())
		case *log.EventEntryAdded:
			if e.Entry.Source == log.SourceSecurity || strings.Contains(e.Entry.Text, "Content Security Policy") {
				t.Errorf("the page: %s", e.Entry.Text)
			}
		}
	})
	if err := chromedp.Run(ctx, log.Enable()); err != nil { // the browser lives as long as the context of the first call
		t.Fatal(err)
	}
	return &page{t: t, ctx: ctx, admin: admin}
}

// do looks for an element again if the page has replaced it since it was found: then nothing has been clicked or typed yet.
func (p *page) do(action chromedp.Action) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, patience)
	defer cancel()
	err := chromedp.Run(ctx, action)
	for replaced(err) {
		err = chromedp.Run(ctx, action)
	}
	if err != nil {
		p.t.Fatalf("%v; the page shows:\n%s", err, p.text())
	}
}

// replaced reports whether an element was not in the page when something was to be done with it.
func replaced(err error) bool {
	var answer *cdproto.Error
	return errors.As(err, &answer) && strings.Contains(strings.ToLower(answer.Message), "node")
}

func (p *page) text() (shown string) {
	ctx, cancel := context.WithTimeout(p.ctx, 5*time.Second)
	defer cancel()
	chromedp.Run(ctx, chromedp.Evaluate("document.body?.innerText ?? ''", &shown))
	return shown
}

func (p *page) visit(path string) { p.t.Helper(); p.do(chromedp.Navigate("http://" + p.admin + path)) }

// reads waits until all of some texts are on the screen.
func (p *page) reads(texts ...string) {
	p.t.Helper()
	shown := ""
	for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		shown = p.text()
		missing := ""
		for _, text := range texts {
			if !strings.Contains(shown, text) {
				missing = text
			}
		}
		if missing == "" {
			return
		}
	}
	p.t.Fatalf("not all of %q is on the page:\n%s", texts, shown)
}

// gone waits until a selector finds nothing.
func (p *page) gone(selector string) {
	p.t.Helper()
	p.do(chromedp.WaitNotPresent(selector, chromedp.ByQuery))
}

// still holds once a page has asked for nothing, and kept its height, for three frames.
const still = `(() => {
	const height = document.body.scrollHeight, rests = height === window.before && !document.body.innerText.includes("Asking…");
	window.before = height;
	return (window.quiet = rests ? (window.quiet ?? 0) + 1 : 0) >= 3;
})()`

// aim is where to click on the first element that XPath finds, once the page is still and nothing lies over it. The page may be drawn again before the mouse is
// there: a click that meets anything else is kept from the page, and hit says so.
const aim = `path => {
	if (!` + still + `) return false;
	window.wanted = () => document.evaluate(path, document, null, XPathResult.FIRST_ORDERED_NODE_TYPE).singleNodeValue;
	window.hit = false;
	window.guarded ??= ["mousedown", "mouseup", "click"].forEach(type => addEventListener(type, event => {
		if (!wanted()?.contains(event.target)) {
			event.stopImmediatePropagation();
			event.preventDefault();
		} else if (type === "click") window.hit = true;
	}, true)) ?? true;
	wanted()?.scrollIntoViewIfNeeded();
	const box = wanted()?.getClientRects()[0];
	if (!box) return false;
	const at = { x: box.x + box.width / 2, y: box.y + box.height / 2 };
	return wanted().contains(document.elementFromPoint(at.x, at.y)) && at;
}`

// firstMessage is the link to the first message of a table.
const firstMessage = `//td//a[starts-with(@href, "/messages/")]`

// clickOn clicks the first element that XPath finds, once the page is still.
func (p *page) clickOn(path string) {
	p.t.Helper()
	p.do(chromedp.ActionFunc(func(ctx context.Context) error {
		for hit := false; !hit; {
			var at struct{ X, Y float64 }
			if err := chromedp.PollFunction(aim, &at, chromedp.WithPollingArgs(path), chromedp.WithPollingTimeout(0)).Do(ctx); err != nil {
				return err
			}
			if err := chromedp.MouseClickXY(at.X, at.Y).Do(ctx); err != nil {
				return err
			}
			if err := chromedp.Evaluate("window.hit", &hit).Do(ctx); err != nil {
				return err
			}
		}
		return nil
	}))
}

// press clicks a button or a link by what stands on it.
func (p *page) press(label string) {
	p.t.Helper()
	p.clickOn(fmt.Sprintf(`//*[self::button or self::a][not(@disabled)][normalize-space()=%s]`, literal(label)))
}

// fill types into the field with a label.
func (p *page) fill(label, text string) {
	p.t.Helper()
	p.clickOn(fmt.Sprintf(`//label[span[normalize-space()=%s]]/*[self::input or self::textarea]`, literal(label)))
	p.do(chromedp.KeyEvent(text))
}

// holds waits until an expression is true in the page.
func (p *page) holds(expression string) {
	p.t.Helper()
	p.do(chromedp.Poll(expression, nil, chromedp.WithPollingTimeout(0)))
}

// literal is a string of XPath, which has no escapes.
func literal(text string) string {
	if !strings.Contains(text, `"`) {
		return `"` + text + `"`
	}
	return `'` + text + `'`
}

func evaluate(script string, to any) chromedp.Action { return chromedp.Evaluate(script, to) }
