package console

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto"
	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/cdproto/target"
	"github.com/chromedp/chromedp"

	"github.com/raftmq/raftmq/test/harness"
)

// page is an open page of a browser.
type page struct {
	t     *testing.T
	ctx   context.Context
	admin string // address of the node that serves it
}

// headlessShell is Chromium without its own user interface, as Debian installs it. It needs much less CPU time, so it
// is used if it is there. The wrapper script on the PATH would not do: killing the script leaves the browser running.
const headlessShell = "/usr/lib/chromium/chromium-headless-shell"

// closeBrowser ends Chromium if a test has started it.
var closeBrowser = func() {}

// browser returns the one Chromium of all tests, and starts it on the first call.
var browser = sync.OnceValues(func() (context.Context, error) {
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.DisableGPU, chromedp.StartTimeout(harness.Patience),
		chromedp.Flag("disable-component-update", true), chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"),
		chromedp.UserDataDir(filepath.Join(work, "chromium")), chromedp.Env("TMPDIR="+work))
	if _, err := os.Stat(headlessShell); err == nil {
		options = append(options, chromedp.ExecPath(headlessShell))
	}
	allocated, cancel := chromedp.NewExecAllocator(context.Background(), options...)
	closeBrowser = cancel
	ctx, _ := chromedp.NewContext(allocated) // it ends with the allocator
	return ctx, chromedp.Do(ctx)
})

// needBrowser returns the browser's context, or ends the test if Chromium is not installed.
func needBrowser(t *testing.T) context.Context {
	t.Helper()
	ctx, err := browser()
	if errors.Is(err, exec.ErrNotFound) {
		harness.Missing(t, fmt.Errorf("there is no Chromium: %w", err))
	}
	if err != nil {
		t.Fatal(err)
	}
	return ctx
}

// newWindow opens a window that shares neither storage nor connections with others. It is not a tab, because hidden
// pages do not refresh.
func newWindow(t *testing.T) context.Context {
	t.Helper()
	parent := needBrowser(t)
	profile, err := chromedp.CallBrowser(parent, target.CreateBrowserContext, target.CreateBrowserContextParams{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if _, err := chromedp.CallBrowser(parent, target.DisposeBrowserContext, target.DisposeBrowserContextParams(profile)); err != nil {
			t.Error(err)
		}
	})
	window, err := chromedp.CallBrowser(parent, target.CreateTarget, target.CreateTargetParams{
		URL:              "about:blank",
		BrowserContextID: profile.BrowserContextID,
		NewWindow:        new(true),
		Width:            1300,
		Height:           900,
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := chromedp.NewContext(parent, chromedp.WithTargetID(window.TargetID))
	t.Cleanup(cancel)
	return ctx
}

// open opens a window in a language. An exception or a security violation in the page fails the test.
func open(t *testing.T, admin, language string) *page {
	t.Helper()
	ctx := newWindow(t)
	// the window lives as long as the context of the first call
	err := chromedp.Listen(ctx, func(event any) {
		switch e := event.(type) {
		case *runtime.EventExceptionThrown:
			t.Errorf("exception in the page: %s", &chromedp.ExceptionError{ExceptionDetails: e.ExceptionDetails})
		case *log.EventEntryAdded:
			if e.Entry.Source == log.EntrySourceSecurity || strings.Contains(e.Entry.Text, "Content Security Policy") {
				t.Errorf("the page: %s", e.Entry.Text)
			}
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	p := &page{t: t, ctx: ctx, admin: admin}
	p.call(log.Enable, cdp.Empty{})
	p.call(emulation.SetFocusEmulationEnabled, emulation.SetFocusEmulationEnabledParams{Enabled: true})
	p.call(emulation.SetUserAgentOverride, emulation.SetUserAgentOverrideParams{UserAgent: "Chromium", AcceptLanguage: language})
	return p
}

// do returns the result of an action. It looks for an element again if the page has replaced it since it was found:
// then nothing has been clicked or typed yet.
func (p *page) do[T any](action chromedp.Action[T]) T {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, harness.Patience)
	defer cancel()
	result, err := chromedp.Run(ctx, action)
	for replaced(err) {
		result, err = chromedp.Run(ctx, action)
	}
	if err != nil {
		p.t.Fatalf("%v; the page shows:\n%s", err, p.text())
	}
	return result
}

// call sends a command of the DevTools protocol to the page.
func (p *page) call[P, R any](command cdp.Command[P, R], params P) R {
	p.t.Helper()
	return p.do(func(ctx context.Context, window *chromedp.Target) (R, error) {
		return cdp.Call(ctx, window, command, params)
	})
}

// evaluate returns the value of a script.
func (p *page) evaluate[T any](script string) T {
	p.t.Helper()
	return p.do(chromedp.Evaluate[T](script))
}

// replaced reports whether an element was not in the page when something was to be done with it.
func replaced(err error) bool {
	var answer *cdproto.Error
	return errors.As(err, &answer) && strings.Contains(strings.ToLower(answer.Message), "node")
}

func (p *page) text() string {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, harness.Patience)
	defer cancel()
	shown, err := chromedp.Run(ctx, chromedp.Evaluate[string]("document.body?.innerText ?? ''"))
	if err != nil {
		p.t.Fatalf("reading the page: %v", err)
	}
	return shown
}

func (p *page) visit(path string) { p.t.Helper(); p.do(chromedp.Navigate("http://" + p.admin + path)) }

// reads waits until all of some texts are on the screen.
func (p *page) reads(texts ...string) {
	p.t.Helper()
	harness.MustRetry(p.t, func() error { return p.shows(texts...) })
}

// shows returns an error unless all of some texts are on the screen now.
func (p *page) shows(texts ...string) error {
	p.t.Helper()
	shown := p.text()
	for _, text := range texts {
		if !strings.Contains(shown, text) {
			return fmt.Errorf("%q is not on the page:\n%s", text, shown)
		}
	}
	return nil
}

// lacks waits until a text is no longer on the screen.
func (p *page) lacks(text string) {
	p.t.Helper()
	p.holds(fmt.Sprintf(`!document.body.innerText.includes(%q)`, text))
}

// gone waits until a selector finds nothing.
func (p *page) gone(selector string) {
	p.t.Helper()
	p.do(chromedp.WaitNotPresent(chromedp.CSS(selector)))
}

// still holds once a page has asked for nothing, and kept its height, for three frames.
const still = `(() => {
	const height = document.body.scrollHeight, rests = height === window.before && !document.body.innerText.includes("Loading…");
	window.before = height;
	return (window.quiet = rests ? (window.quiet ?? 0) + 1 : 0) >= 3;
})()`

// rests waits until the page is still.
func (p *page) rests() {
	p.t.Helper()
	p.evaluate[chromedp.Void](`window.quiet = 0`)
	p.do(chromedp.Poll[chromedp.Void](still, chromedp.WithPollingTimeout(0)))
}

// aim is where to click on the first element that XPath finds, once the page is still and nothing lies over it. The
// page may be drawn again before the mouse is there: a click that meets anything else is kept from the page, and hit
// says so.
const aim = `path => {
	window.obstacle = "the page is loading or moving";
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
	window.obstacle = "it is not on the page";
	if (!box) return false;
	const at = { x: box.x + box.width / 2, y: box.y + box.height / 2 };
	const top = document.elementFromPoint(at.x, at.y);
	window.obstacle = "the mouse would meet " + top?.outerHTML.slice(0, 200);
	return wanted().contains(top) && at;
}`

// firstMessage is the link to the first message of a table.
const firstMessage = `//td//a[starts-with(@href, "/messages/")]`

// clickOn clicks the first element that XPath finds, once the page is still.
func (p *page) clickOn(path string) {
	p.t.Helper()
	findSpot := chromedp.PollFunction[struct{ X, Y float64 }](aim, chromedp.WithPollingArgs(path), chromedp.WithPollingTimeout(0))
	p.do(chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		for {
			at, err := chromedp.Run(ctx, findSpot)
			if err != nil {
				return fmt.Errorf("clicking %s: %s: %w", path, p.obstacle(), err)
			}
			if err := chromedp.Do(ctx, chromedp.MouseClickXY(at.X, at.Y)); err != nil {
				return err
			}
			if hit, err := chromedp.Run(ctx, chromedp.Evaluate[bool]("window.hit")); hit || err != nil {
				return err
			}
		}
	}))
}

// obstacle says why aim has last failed.
func (p *page) obstacle() string {
	ctx, cancel := context.WithTimeout(p.ctx, harness.Patience)
	defer cancel()
	why, err := chromedp.Run(ctx, chromedp.Evaluate[string]("String(window.obstacle)"))
	if err != nil {
		return err.Error()
	}
	return why
}

// press clicks the button or link with a label. While a dialog is open, only the dialog counts.
func (p *page) press(label string) {
	p.t.Helper()
	p.clickOn(fmt.Sprintf(`//*[self::button or self::a][not(@disabled)][ancestor::dialog or not(//dialog)][normalize-space()=%s]`, literal(label)))
}

// openTab clicks the tab with a label.
func (p *page) openTab(label string) {
	p.t.Helper()
	p.clickOn(fmt.Sprintf(`//nav[@class="tabs"]/a[span[1]=%s]`, literal(label)))
}

// closeDialog closes the open dialog.
func (p *page) closeDialog() {
	p.t.Helper()
	p.clickOn("//dialog/header/button")
	p.gone("dialog")
}

// fill types into the field with a label.
func (p *page) fill(label, text string) {
	p.t.Helper()
	p.clickOn(fmt.Sprintf(`//label[ancestor::dialog or not(//dialog)][span[normalize-space()=%s]]/*[self::input or self::textarea]`, literal(label)))
	p.do(chromedp.KeyEvent(text))
}

// shortcut presses a key without typing its character, as a browser does when the page handles the key.
func (p *page) shortcut(key string, modifiers chromedp.Modifier) {
	p.t.Helper()
	for _, kind := range []input.DispatchKeyEventType{input.DispatchKeyEventTypeRawKeyDown, input.DispatchKeyEventTypeKeyUp} {
		p.call(input.DispatchKeyEvent, input.DispatchKeyEventParams{Type: kind, Key: key, Modifiers: int64(modifiers)})
	}
}

// holds waits until an expression is true in the page.
func (p *page) holds(expression string) {
	p.t.Helper()
	p.do(chromedp.Poll[chromedp.Void](expression, chromedp.WithPollingInterval(50*time.Millisecond), chromedp.WithPollingTimeout(0)))
}

// literal is a string of XPath, which has no escapes.
func literal(text string) string {
	if !strings.Contains(text, `"`) {
		return `"` + text + `"`
	}
	return `'` + text + `'`
}
