package guides

import (
	"fmt"

	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	table "github.com/yuin/goldmark/extension/ast"
	"github.com/yuin/goldmark/renderer"
	"github.com/yuin/goldmark/renderer/html"
	"github.com/yuin/goldmark/util"
)

// newRenderer returns a renderer for one document. The lowest number takes precedence.
func newRenderer() renderer.Renderer {
	return renderer.NewRenderer(renderer.WithNodeRenderers(
		util.Prioritized(&consoleHTML{}, 1), util.Prioritized(extension.NewTableHTMLRenderer(), 2), util.Prioritized(html.NewRenderer(), 3)))
}

// consoleHTML writes tables and code as the console's other pages do: they scroll sideways, also by keyboard, and have no
// style attributes, which the content security policy forbids.
type consoleHTML struct{ tables int }

func (c *consoleHTML) RegisterFuncs(r renderer.NodeRendererFuncRegisterer) {
	r.Register(table.KindTable, c.table)
	r.Register(table.KindTableCell, cell)
	r.Register(ast.KindFencedCodeBlock, code)
	r.Register(ast.KindCodeBlock, code)
}

func (c *consoleHTML) table(w util.BufWriter, _ []byte, _ ast.Node, entering bool) (ast.WalkStatus, error) {
	if !entering {
		w.WriteString("</table></div>\n")
		return ast.WalkContinue, nil
	}
	c.tables++
	fmt.Fprintf(w, `<div class="table-wrap" role="region" tabindex="0" aria-label="Table %d"><table>`, c.tables)
	return ast.WalkContinue, nil
}

func cell(w util.BufWriter, _ []byte, n ast.Node, entering bool) (ast.WalkStatus, error) {
	tag := "td"
	attributes := ""
	if n.Parent().Kind() == table.KindTableHeader && n.HasChildren() { // an empty cell is no heading
		tag = "th"
		attributes = ` scope="col"`
	}
	if n.(*table.TableCell).Alignment == table.AlignRight {
		attributes += ` class="num"`
	}

	if entering {
		fmt.Fprintf(w, "<%s%s>", tag, attributes)
	} else {
		fmt.Fprintf(w, "</%s>", tag)
	}
	return ast.WalkContinue, nil
}

func code(w util.BufWriter, source []byte, n ast.Node, entering bool) (ast.WalkStatus, error) {
	class := "cmd"
	if block, ok := n.(*ast.FencedCodeBlock); ok && string(block.Language(source)) == "text" {
		class = "output" // nothing to copy
	}
	if entering {
		// Without the last line break, a pasted command waits for Enter.
		fmt.Fprintf(w, "<pre class=%q tabindex=\"0\">%s</pre>\n", class, util.EscapeHTML(util.TrimRightSpace(n.Lines().Value(source))))
	}
	return ast.WalkContinue, nil
}
