package pgurl

import (
	"strings"
	"testing"
)

func TestProgramKeepsItsDriverAndSettings(t *testing.T) {
	for _, c := range []struct{ url, password, text, local string }{
		{"postgresql://bot:p%40ss%2F@DB.acme.com:5432/app", "p@ss/", "bot@db.acme.com/app", "postgresql://bot:KEY@front/app?sslmode=disable"},
		{"postgres://bot:p@ss@db.acme.com:6543", "p@ss", "bot@db.acme.com:6543/bot", "postgres://bot:KEY@front/bot?sslmode=disable"},
		{"postgresql://db.acme.com/x?user=a%40b&password=c+d&dbname=my%20app", "c+d", "a%40b@db.acme.com/my%20app", "postgresql://a%40b:KEY@front/my%20app?sslmode=disable"},
		{"postgresql+asyncpg://bot@db.acme.com/app?ssl=require", "", "bot@db.acme.com/app", "postgresql+asyncpg://bot:KEY@front/app?ssl=disable"},
		{"postgresql+pg8000://bot@db.acme.com/app", "", "bot@db.acme.com/app", "postgresql+pg8000://bot:KEY@front/app"},
		{
			"postgresql://bot@db.acme.com/app?sslmode=require&schema=shop&channel_binding=require&sslpassword=x&options=-c%20a%3Db",
			"", "bot@db.acme.com/app", "postgresql://bot:KEY@front/app?schema=shop&options=-c%20a%3Db&sslmode=disable",
		},
	} {
		target, password, err := Parse(c.url)
		if local := Local(target, "front", "KEY"); err != nil || password != c.password || Text(target) != "postgresql://"+c.text || local != c.local {
			t.Errorf("%s: %q, %s, %s, %v", c.url, password, Text(target), local, err)
		}
	}
}

func TestRefusalsDoNotQuoteThePassword(t *testing.T) {
	for _, url := range strings.Fields(`https://bot:hunter2@a.io/app postgres://:hunter2@a.io/app postgres://bot:hunter2@/app
		postgres://bot:hunter2@a.io,b.io/app postgres://bot:hunter2@a.io:0/app postgres://bot:hunter2@a.io:65536/app
		postgres://bot:hunter2@a.io/app?host=b.io postgres://bot:hunter2@a.io/app?sslkey=k postgres://bot@a.io/app?password=hunter2%
		postgres://bot:hunter2/x@a.io/app postgres://bot:x@hunter2.y/z@a.io/app postgres://bot:x@hunter2.y#z@a.io/app`) {
		if _, _, err := Parse(url); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v", url, err)
		}
	}
}

func FuzzLocalURLNamesTheSameLogin(f *testing.F) {
	f.Add("postgresql+psycopg://a%40b:c@db.acme.com:1/my%3Fapp?schema=x&password=y")
	f.Add("postgres://a@db.acme.com/b%40c")
	f.Fuzz(func(t *testing.T, url string) {
		target, _, err := Parse(url)
		if err != nil {
			return
		}
		local, password, err := Parse(Local(target, "127.0.0.1:1", "KEY"))
		if err != nil || password != "KEY" || local.GetHost() != "127.0.0.1" || local.GetName() != target.GetName() || local.GetDatabase() != target.GetDatabase() {
			t.Errorf("%v became %v with the password %q: %v", target, local, password, err)
		}
	})
}

func FuzzKeywords(f *testing.F) {
	f.Add(`it's a \ host=b`)
	f.Fuzz(func(t *testing.T, text string) {
		if _, password := Keywords(text); password != "" && !strings.Contains(text, "password") {
			t.Errorf("found the password %q", password)
		}
		quoted := strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(text)
		if host, password := Keywords("host = DB.acme.com. password='" + quoted + "' user=bot"); host != "db.acme.com" || password != text {
			t.Errorf("host %q, password %q", host, password)
		}
	})
}
