package main

import (
	"bytes"
	"fmt"
	"go/format"
	"go/types"
	"maps"
	"slices"
	"strings"
)

const module = "github.com/keyferry/keyferry/"

// A file collects one declaration for each use of a name.
type file struct {
	imports map[string]string // local names by path
	body    bytes.Buffer
}

func newFile() *file { return &file{imports: map[string]string{}} }

func (f *file) text(commit string) ([]byte, error) {
	var out bytes.Buffer
	fmt.Fprintf(&out, "// Code generated from the type information of commit %s. DO NOT EDIT.\n\npackage released\n\nimport (\n", commit)
	for _, path := range slices.Sorted(maps.Keys(f.imports)) {
		fmt.Fprintf(&out, "%s %q\n", f.imports[path], path)
	}
	fmt.Fprintf(&out, ")\n\n%s", &f.body)
	return format.Source(out.Bytes())
}

// qualify imports a package under a name made of its path, since several packages have the same name.
func (f *file) qualify(p *types.Package) string {
	name := strings.NewReplacer("/", "_", ".", "_", "-", "_").Replace(strings.TrimPrefix(p.Path(), module))
	f.imports[p.Path()] = name
	return name
}

func (f *file) spell(t types.Type) string { return types.TypeString(t, f.qualify) }

// use declares that an expression has a type. Where other packages cannot name the type, the expression only has to exist.
func (f *file) use(expression string, t types.Type) {
	if nameable(t) {
		fmt.Fprintf(&f.body, "var _ %s = %s\n", f.spell(t), expression)
	} else {
		fmt.Fprintf(&f.body, "var _ = %s\n", expression)
	}
}

func (f *file) usePackage(p *types.Package) error {
	for _, name := range p.Scope().Names() {
		object := p.Scope().Lookup(name)
		if !object.Exported() {
			continue
		}
		t, arguments, err := f.instantiate(object)
		if err != nil {
			return err
		}
		name = f.qualify(p) + "." + name + arguments
		switch object.(type) {
		case *types.TypeName:
			f.useType(name, t)
		case *types.Var:
			f.use("&"+name, types.NewPointer(t)) // a pointer takes the identical type only
		case *types.Func:
			f.use(name, function(nil, t.(*types.Signature)))
		case *types.Const:
			if basic, ok := t.(*types.Basic); ok && basic.Info()&types.IsUntyped != 0 {
				fmt.Fprintf(&f.body, "const _ = %s\n", name)
			} else if nameable(t) {
				fmt.Fprintf(&f.body, "const _ %s = %s\n", f.spell(t), name)
			} else {
				f.use(name, t)
			}
		}
	}
	return nil
}

// instantiate returns the type of an object. A generic one gets the first simple type that its constraints accept, or
// else its first constraint.
func (f *file) instantiate(object types.Object) (t types.Type, arguments string, err error) {
	generic, ok := object.Type().(interface{ TypeParams() *types.TypeParamList })
	if !ok || generic.TypeParams().Len() == 0 {
		return object.Type(), "", nil
	}
	if instance, ok := generic.(interface{ TypeArgs() *types.TypeList }); ok && instance.TypeArgs().Len() > 0 {
		return object.Type(), "", nil
	}
	n := generic.TypeParams().Len()
	constraint := generic.TypeParams().At(0).Constraint()
	for _, simple := range []types.Type{types.Typ[types.String], types.Typ[types.Int], types.Universe.Lookup("error").Type(), constraint} {
		if t, err = types.Instantiate(nil, object.Type(), slices.Repeat([]types.Type{simple}, n), true); err == nil {
			return t, "[" + strings.Repeat(f.spell(simple)+",", n) + "]", nil
		}
	}
	return nil, "", fmt.Errorf("%s: add a type that satisfies its constraints to instantiate: %w", object, err)
}

func (f *file) useType(name string, t types.Type) {
	if target := types.Unalias(t); target != t && nameable(target) {
		f.use("new("+name+")", types.NewPointer(target)) // its members are used under the name of the target
		return
	}
	fmt.Fprintf(&f.body, "var _ *%s\n", name)
	switch under := t.Underlying().(type) {
	case *types.Struct:
		if types.Comparable(t) {
			fmt.Fprintf(&f.body, "var _ map[%s]bool\n", name)
		}
		for _, field := range fieldNames(under, nil) {
			if object, _, _ := types.LookupFieldOrMethod(t, true, nil, field); object != nil {
				if _, ok := object.(*types.Var); ok {
					f.use("&new("+name+")."+field, types.NewPointer(object.Type()))
				}
			}
		}
	case *types.Interface:
		if nameable(under) { // what implemented it still does
			fmt.Fprintf(&f.body, "var _ %s = %s(nil)\n", name, f.spell(under))
		}
	default:
		if nameable(under) {
			fmt.Fprintf(&f.body, "var _ = (*%s)(new(%s))\n", f.spell(under), name)
		}
	}
	values := types.NewMethodSet(t)
	for m := range values.Methods() {
		if m.Obj().Exported() {
			f.use(name+"."+m.Obj().Name(), function(t, m.Type().(*types.Signature)))
		}
	}
	for m := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		if m.Obj().Exported() && values.Lookup(nil, m.Obj().Name()) == nil {
			f.use("(*"+name+")."+m.Obj().Name(), function(types.NewPointer(t), m.Type().(*types.Signature)))
		}
	}
}

// fieldNames lists the exported fields of a struct and of the structs that it embeds.
func fieldNames(s *types.Struct, within []*types.Struct) (names []string) {
	for field := range s.Fields() {
		if field.Exported() {
			names = append(names, field.Name())
		}
		t := field.Type()
		if p, ok := t.(*types.Pointer); ok {
			t = p.Elem()
		}
		if inner, ok := t.Underlying().(*types.Struct); ok && field.Embedded() && !slices.Contains(within, inner) {
			names = append(names, fieldNames(inner, append(within, s))...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// function is a signature without the names of its parameters, and with the receiver, if any, as the first one.
func function(receiver types.Type, s *types.Signature) *types.Signature {
	var params, results []*types.Var
	if receiver != nil {
		params = append(params, types.NewParam(0, nil, "", receiver))
	}
	for v := range s.Params().Variables() {
		params = append(params, types.NewParam(0, nil, "", v.Type()))
	}
	for v := range s.Results().Variables() {
		results = append(results, types.NewParam(0, nil, "", v.Type()))
	}
	return types.NewSignatureType(nil, nil, nil, types.NewTuple(params...), types.NewTuple(results...), s.Variadic())
}

// nameable reports whether another module can write the type.
func nameable(t types.Type) bool {
	switch t := t.(type) {
	case interface { // a defined type or an alias
		Obj() *types.TypeName
		TypeArgs() *types.TypeList
	}:
		for argument := range t.TypeArgs().Types() {
			if !nameable(argument) {
				return false
			}
		}
		return t.Obj().Pkg() == nil || t.Obj().Exported() && !internal(t.Obj().Pkg().Path())
	case *types.Map:
		return nameable(t.Key()) && nameable(t.Elem())
	case interface{ Elem() types.Type }:
		return nameable(t.Elem())
	case *types.Signature:
		return nameable(t.Params()) && nameable(t.Results())
	case *types.Tuple:
		for v := range t.Variables() {
			if !nameable(v.Type()) {
				return false
			}
		}
	case *types.Struct:
		for field := range t.Fields() {
			if !field.Exported() || !nameable(field.Type()) {
				return false
			}
		}
	case *types.Interface:
		for embedded := range t.EmbeddedTypes() {
			if !nameable(embedded) {
				return false
			}
		}
		for m := range t.Methods() {
			if !m.Exported() || !nameable(m.Type()) {
				return false
			}
		}
	}
	return true
}
