package console

import (
	"slices"
	"testing"

	"github.com/chromedp/chromedp"
)

// Two buttons change places while the mouse is pressed on one of them: it is clicked all the same, and the other one
// never.
func TestClicksFollowWhatMoves(t *testing.T) {
	t.Parallel()
	p := open(t, "", "en")
	p.do(chromedp.Navigate(`data:text/html,<div id="all"><p><button>right</button></p><p><button>wrong</button></p></div><script>
		window.clicked = [];
		for (const button of document.querySelectorAll("button")) button.onclick = () => clicked.push(button.innerText);
		addEventListener("pointerdown", () => all.append(all.firstElementChild), { once: true });
	</script>`))
	p.press("right")
	clicked := p.evaluate[[]string]("clicked")
	if !slices.Equal(clicked, []string{"right"}) {
		t.Errorf("what was clicked: %q", clicked)
	}
}
