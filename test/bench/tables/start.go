package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing/fstest"
	"time"

	"github.com/spf13/cobra"
)

const (
	startsPerRound = 10
	// startPause lets the processes of one start exit before the next is measured.
	startPause = 50 * time.Millisecond
	startKeys  = "OPENAI_API_KEY=" + serviceKey + "1\nANTHROPIC_API_KEY=" + serviceKey + "2\nGROQ_API_KEY=" + serviceKey + "3\n"
)

func newStartCommand() *cobra.Command {
	var (
		o      options
		dotenv string
	)
	cmd := &cobra.Command{
		Use: "start", Short: "Measure how long hexrd run takes to start a program, beside dotenv run", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			rows, err := measureStarts(cmd.Context(), o, dotenv)
			if err != nil {
				return err
			}
			return o.write(report{section: "start", rows: rows, text: fmt.Sprintf(
				"%s. Results are medians of %d rounds of %d starts.", machineName(), o.rounds, startsPerRound)})
		},
	}
	o.add(cmd, 0)
	o.addRounds(cmd)
	cmd.Flags().StringVar(&dotenv, "dotenv", "dotenv", "python-dotenv's command: a name in PATH, or an absolute path")
	return cmd
}

func measureStarts(ctx context.Context, o options, dotenv string) (_ []row, err error) {
	current := &laptop{hexrd: o.hexrd}
	defer func() { err = errors.Join(err, current.close(ctx)) }()
	if err := current.openProject(ctx); err != nil {
		return nil, err
	}
	// true ignores the file's name, but hexrd searches that file for roles.
	empty := &start{on: current, command: []string{current.hexrd, "run", "--proxy", "--", "true", "empty.py"}}
	large := &start{on: current, command: []string{current.hexrd, "run", "--proxy", "--", "true", "large.py"}}
	plain := &start{on: current, command: []string{dotenv, "run", "--", "true", "empty.py"}}
	for range o.rounds * startsPerRound {
		for _, s := range []*start{empty, large, plain} {
			if err := s.measure(ctx); err != nil {
				return nil, err
			}
		}
	}
	return []row{
		empty.row("empty project", "`dotenv run`", plain),
		large.row("250,000 imported lines", "empty project", empty).atMost(1.5),
	}, nil
}

// start is one way to start a program, and the milliseconds that it took each time.
type start struct {
	on      *laptop
	command []string
	took    []float64
}

func (s *start) measure(ctx context.Context) error {
	began := time.Now()
	if err := s.on.inProject(ctx, s.command...).Run(); err != nil {
		return fmt.Errorf("%s: %w", s.command, err)
	}
	s.took = append(s.took, time.Since(began).Seconds()*1000)
	return sleep(ctx, startPause)
}

func (s *start) row(name, baselineName string, baseline *start) row {
	var ratios []float64
	for i := 0; i < len(s.took); i += startsPerRound {
		ratios = append(ratios, median(s.took[i:i+startsPerRound])/median(baseline.took[i:i+startsPerRound]))
	}
	return row{Name: name, Value: median(s.took), Unit: "ms"}.against(baselineName+": "+number(median(baseline.took))+" ms", ratios...)
}

// openProject starts a dev cluster, and imports a project with three hidden keys.
func (l *laptop) openProject(ctx context.Context) (err error) {
	if l.hexrd, err = filepath.Abs(l.hexrd); err != nil {
		return err
	}
	if l.home, err = os.MkdirTemp("", "hexrd-bench-"); err != nil {
		return err
	}
	l.env = []string{"HOME=" + l.home, "PATH=" + os.Getenv("PATH")}
	if err := errors.Join(os.CopyFS(filepath.Join(l.home, "project"), pythonProject()), l.startCluster(ctx, 1)); err != nil {
		return err
	}
	out, err := l.inProject(ctx, l.hexrd, "run", "--import", ".env", "--proxy", "--", "printenv", "OPENAI_API_KEY", "ANTHROPIC_API_KEY", "GROQ_API_KEY").CombinedOutput()
	if err != nil || strings.Contains(string(out), serviceKey) {
		return errors.Join(fmt.Errorf("%s did not hide the keys: %s", l.hexrd, out), err)
	}
	return nil
}

func (l *laptop) inProject(ctx context.Context, command ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Env, cmd.Dir = l.env, filepath.Join(l.home, "project")
	return cmd
}

// pythonProject has empty.py, and large.py, which imports 625 modules of 400 lines. A third of them also import inside a function.
func pythonProject() fstest.MapFS {
	const modules, perPackage = 625, 25
	const header = `"""One step of the agent."""
import asyncio
import json
import logging
from pathlib import Path
from typing import Any, Literal, TypeVar
from pydantic import BaseModel, Field
from app.part%d.step%d import Step, summarize
from .step0 import Page, Result

`
	const function = `async def summarize(page: Page, limit: int = 100) -> dict[str, Any]:
    """Return the page's title, and its most important links."""
    %s
    links = [link for link in await page.links() if link.visible]
    if len(links) > limit:  # the model's context is limited
        logging.info("dropping %%d links", len(links) - limit)
        links = links[:limit]
    return {"title": page.title, "links": links}


`
	files := fstest.MapFS{".env": {Data: []byte(startKeys)}, "empty.py": {}, "large.py": {Data: []byte("import app.part0.step0\n")}}
	for i := range modules {
		source := fmt.Appendf(nil, header, (i+1)/perPackage, (i+1)%perPackage)
		for n := range 39 {
			statement := "await page.load()"
			if i%3 == 0 && n == 20 {
				statement = "import re"
			}
			source = fmt.Appendf(source, function, statement)
		}
		files[fmt.Sprintf("app/part%d/step%d.py", i/perPackage, i%perPackage)] = &fstest.MapFile{Data: source}
	}
	return files
}
