//go:build browser

package ui

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

// browser is a Chromium with one page.
type browser struct {
	t       *testing.T
	ctx     context.Context
	offline atomic.Bool // the test ends the server, and the browser may complain
}

// openBrowser starts Chromium. The test fails if a page writes an error to the console, such as a breach of the
// content policy.
func openBrowser(t *testing.T) *browser {
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.Flag("disable-component-update", true), chromedp.Flag("disable-quic", true))
	if os.Geteuid() == 0 {
		options = append(options, chromedp.NoSandbox) // Chromium does not start as root otherwise
	}
	ctx, cancel := chromedp.NewExecAllocator(t.Context(), options...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(cancel)
	ctx, cancel = context.WithTimeout(ctx, 5*time.Minute)
	b := &browser{t: t, ctx: ctx}
	if err := chromedp.Do(ctx, chromedp.EmulateViewport(1200, 800)); err != nil { // Chromium lives as long as the context of the first step
		t.Fatal(err)
	}
	var console sync.WaitGroup
	messages := chromedp.Console(ctx)
	console.Go(func() {
		for m, err := range messages {
			if err != nil {
				return
			}
			if (m.Type == chromedp.ConsoleError || m.IsException()) && !b.offline.Load() {
				t.Errorf("the browser complains: %s", m)
			}
		}
	})
	t.Cleanup(func() {
		cancel()
		console.Wait()
	})
	return b
}

func (b *browser) do(steps ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, time.Minute)
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		b.show("failed")
		b.t.Fatal(err)
	}
}

// find is an element by its text, as a person finds it.
func find(element, text string) string {
	return `//` + element + `[contains(normalize-space(.), "` + text + `")]`
}

func (b *browser) click(element, text string) {
	b.t.Helper()
	b.do(chromedp.Click(find(element, text)))
}

// press clicks in a live part of the page, where an element may be another one a moment after it was found.
func (b *browser) press(selector string) {
	b.t.Helper()
	read[bool](b, `document.querySelector("`+selector+`").click() ?? true`)
}

// act kills or starts a node, once the page offers that.
func (b *browser) act(what, node string) {
	b.t.Helper()
	button := "document.querySelector(`#" + what + "-" + node + " button`)"
	b.until("a button to "+what+" "+node, button+` != null && (`+button+`.click(), true)`)
}

// see waits for a text, and until the page is complete: before that, what a click finds may be gone when it clicks.
func (b *browser) see(element, text string) {
	b.t.Helper()
	b.until("a "+element+" to say "+text, "document.readyState == `complete` && document.evaluate(`"+find(element, text)+"`, document, null, 9).singleNodeValue?.checkVisibility() || false")
}

func (b *browser) typeInto(field chromedp.CSS, text string) {
	b.t.Helper()
	b.do(chromedp.Clear(field), chromedp.SendKeys(field, text))
}

// read evaluates an expression on the page.
func read[R any](b *browser, expression string) R {
	b.t.Helper()
	value, err := chromedp.Run(b.ctx, chromedp.Evaluate[R](expression))
	if err != nil {
		b.t.Fatal(err)
	}
	return value
}

// until waits for an expression to become true. It fails while the browser goes from one page to the next.
func (b *browser) until(what, expression string) {
	b.t.Helper()
	testcluster.Until(b.t, what, func() bool {
		is, err := chromedp.Run(b.ctx, chromedp.Evaluate[bool](expression))
		return err == nil && is
	})
}

// show writes a picture of the page, if HEXRD_SCREENSHOTS names a directory.
func (b *browser) show(name string) {
	dir := os.Getenv("HEXRD_SCREENSHOTS")
	if dir == "" {
		return
	}
	png, err := chromedp.Run(b.ctx, chromedp.FullScreenshot(100))
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, name+".png"), png, 0o644)
	}
	if err != nil {
		b.t.Errorf("picture of %s: %v", name, err)
	}
}

const columnsLineUp = `(heads => {
	const edges = head => [...head.cells].map(cell => cell.offsetLeft).join();
	return heads.every(a => heads.every(b => a.textContent != b.textContent || edges(a) == edges(b)));
})([...document.querySelectorAll("thead tr")])`

// look checks a page in light and dark mode and at the width of a phone, and takes a picture of each.
func (b *browser) look(name string) {
	b.t.Helper()
	b.show(name)
	if wrong := read[[]string](b, unusable); len(wrong) > 0 {
		b.t.Errorf("%s: a keyboard or a screen reader can't use %s", name, strings.Join(wrong, "; "))
	}
	if strings.Contains(read[string](b, `document.body.innerText`), "`") {
		b.t.Errorf("%s: it shows a backtick", name)
	}
	if !read[bool](b, columnsLineUp) {
		b.t.Errorf("%s: tables with the same headings have different columns", name)
	}
	b.colours("dark")
	b.show(name + "-dark")
	b.colours("light")
	b.do(chromedp.EmulateViewport(390, 844, chromedp.EmulateMobile))
	b.show(name + "-phone")
	if width := read[int](b, `document.documentElement.scrollWidth`); width > 390 {
		b.t.Errorf("%s: it is %d pixels wide on a phone of 390", name, width)
	}
	b.do(chromedp.EmulateViewport(1200, 800))
}

func (b *browser) colours(scheme string) {
	b.t.Helper()
	media := emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}}
	if _, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia, media); err != nil {
		b.t.Fatal(err)
	}
}

// unusable lists what has no name, and tables without headers.
const unusable = `[
	...[...document.querySelectorAll("input:not([type=hidden]), select, textarea")].filter(e => !e.labels.length),
	...[...document.querySelectorAll("button, a, summary")].filter(e => !(e.getAttribute("aria-label") || e.textContent).trim()),
	...[...document.querySelectorAll("table")].filter(t => !t.caption || !t.querySelector("thead th[scope=col]") || !t.querySelector("tbody th[scope=row]")),
	...[...document.querySelectorAll("svg[role=img]")].filter(e => !e.getAttribute("aria-label")),
	...(document.querySelectorAll("h1").length == 1 ? [] : [document.body]),
].map(e => e.outerHTML.slice(0, 120))`

// seeRow waits for a table row that has both texts as whole cells.
func (b *browser) seeRow(cell, other string) {
	b.t.Helper()
	b.see(fmt.Sprintf("tr[*[.=%q] and *[.=%q]]", cell, other), cell)
}

// lacks checks that the page has no such element.
func (b *browser) lacks(selector string) {
	b.t.Helper()
	if found := read[string](b, "document.querySelector(`"+selector+"`)?.outerHTML ?? ''"); found != "" {
		b.t.Errorf("the page has %s", found)
	}
}

// leave runs a script that loads a page, and waits for that page.
func (b *browser) leave(script string) {
	b.t.Helper()
	read[bool](b, `window.left = true; setTimeout(() => {`+script+`}); true`)
	b.until("the next page", `!window.left && document.readyState == "complete"`)
}

// become chooses an entry of the menu of identities.
func (b *browser) become(choice string) {
	b.t.Helper()
	b.click("summary", "You are")
	b.leave("document.evaluate(`" + find("button", choice) + "`, document, null, 9).singleNodeValue.click()")
}
