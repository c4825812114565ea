package system

import "testing"

func TestProjectsAreLinkedAndForgotten(t *testing.T) {
	t.Parallel()
	runSteps(t, newLaptop(t), []projectStep{
		{"shop", "hexrd project list; hexrd project link dev/shop || hexrd project forget || echo $?; ls ~", "no projects.*\n3\nshop\n$"},
		{"shop", "import DB=a --proxy; cd; rmdir shop; hexrd project list", `dev/shop +yes +~/shop \(missing\)`},
		{"new/shop", "hexrd run true", "`hexrd project link dev/shop`"},
		{"new/shop", "for a in dev/shpo shop dev/shop/role 'dev/*' ''; do hexrd project link \"$a\" 2>/dev/null || echo $?; done", "^3\n2\n2\n2\n2\n$"},
		{"new/shop", "hexrd project link dev/shop; hexrd get DB", "~/new/shop now uses dev/shop and --proxy\n.*\na$"},
		{"new/shop", "hexrd project forget '' || hexrd project forget ../../shop/; hexrd project list -o json",
			`kept\n{"agent":"dev/shop","dir":"~/new/shop","missing":false,"proxy":true}\n$`},
		{"blog", "import DB=b; hexrd project link dev/shop --proxy=false; hexrd get DB", "needs --as dev/blog\n~/blog now uses dev/shop\n.*\na$"},
		{"blog", "hexrd project link dev/blog; hexrd get DB", "\nb$"},
		{"blog", "hexrd project forget; ! hexrd get DB", "any directory named blog.*no cluster is configured"},
		{"blog", "hexrd project link dev/shop; hexrd get DB", "\na$"},
		{".", "ln -s blog link; hexrd project forget link; hexrd project forget dev/shop; hexrd project list", "no projects"},
		{"caf\xe9", "hexrd project link dev/blog; hexrd project list | grep missing || hexrd get DB; hexrd project forget", "\nbhexrd.*forgot dev/blog"},
	})
}
