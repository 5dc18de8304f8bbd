// A quickfixgo initiator for firms.py. It sends each JSON line of its input, and prints its callbacks.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"

	"github.com/quickfixgo/quickfix"
)

type field struct {
	Tag   quickfix.Tag
	Value string
}

type request struct {
	Header, Body []field
	Groups       map[quickfix.Tag][][]field
}

type firm struct{ session quickfix.SessionID }

func (f *firm) OnCreate(id quickfix.SessionID)                  { f.session = id }
func (*firm) OnLogon(quickfix.SessionID)                        { fmt.Println("on") }
func (*firm) OnLogout(quickfix.SessionID)                       { fmt.Println("off") }
func (*firm) ToAdmin(m *quickfix.Message, _ quickfix.SessionID) { fmt.Println(">" + m.String()) }

func (f *firm) ToApp(m *quickfix.Message, id quickfix.SessionID) error {
	f.ToAdmin(m, id)
	return nil
}

func (*firm) FromAdmin(m *quickfix.Message, _ quickfix.SessionID) quickfix.MessageRejectError {
	fmt.Println("<" + m.String())
	return nil
}

func (f *firm) FromApp(m *quickfix.Message, id quickfix.SessionID) quickfix.MessageRejectError {
	return f.FromAdmin(m, id)
}

func set(target *quickfix.FieldMap, fields []field) {
	for _, f := range fields {
		target.SetString(f.Tag, f.Value)
	}
}

func (r request) ToMessage() *quickfix.Message {
	m := quickfix.NewMessage()
	set(&m.Header.FieldMap, r.Header)
	set(&m.Body.FieldMap, r.Body)
	for tag, entries := range r.Groups {
		var template quickfix.GroupTemplate
		for _, f := range entries[0] {
			template = append(template, quickfix.GroupElement(f.Tag))
		}
		group := quickfix.NewRepeatingGroup(tag, template)
		for _, entry := range entries {
			set(&group.Add().FieldMap, entry)
		}
		m.Body.SetGroup(group)
	}
	return m
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	file, err := os.Open(os.Args[1])
	check(err)
	settings, err := quickfix.ParseSettings(file)
	check(err)
	app := &firm{}
	initiator, err := quickfix.NewInitiator(app, quickfix.NewMemoryStoreFactory(), settings, quickfix.NewNullLogFactory())
	check(err)
	check(initiator.Start())
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var r request
		check(input.Decode(&r))
		check(quickfix.SendToTarget(r, app.session))
	}
	initiator.Stop()
}
