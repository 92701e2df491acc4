"""Draws valid .proto files. Few names are used again and again, so that inner ones hide outer ones."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from random import Random

INTEGERS = {
    **dict.fromkeys(["int32", "sint32", "sfixed32"], (-(2**31), 2**31 - 1)),
    **dict.fromkeys(["int64", "sint64", "sfixed64"], (-(2**63), 2**63 - 1)),
    **dict.fromkeys(["uint32", "fixed32"], (0, 2**32 - 1)),
    **dict.fromkeys(["uint64", "fixed64"], (0, 2**64 - 1)),
}
KEYS = [*INTEGERS, "bool", "string"]
SCALARS = [*KEYS, "bytes", "float", "double"]
NAMES = ["A", "B", "Item", "shop", "v1", "google", "opt", "key", "value", "map", "stream", "string", "group", "max", "a_b", "_c", "d2_e"]
FLOATS = ["0", "-0.0", "1", "0.1", "-2.5e-7", "1e20", "16777217", ".5", "3.4e38", "1.2e-38", "1e300", "inf", "-inf", "nan"]
LETTERS = ["a", " ", "é", "€", "😀", r"\n", r"\"", "'", r"\\", r"\001", r"\x7f ", "/*", "//", "#", "{", "<", r"\u0085"]
WELL_KNOWN = [".google.protobuf.Timestamp", ".google.protobuf.Struct", ".google.protobuf.DoubleValue"]
IMPORTS = ["options.proto", *(f"google/protobuf/{name}.proto" for name in ["timestamp", "struct", "wrappers"])]


@dataclass
class Scope:
    """A file or a message. Its types have their names before any field is drawn, so that a field can use any of them."""

    name: str
    taken: set[str] = field(default_factory=set)
    messages: list[Scope] = field(default_factory=list)
    enums: list[tuple[str, list[str]]] = field(default_factory=list)


class Generator:
    def __init__(self, random: Random, package: str) -> None:
        self.random = random
        self.package = package
        self.proto3 = random.random() < 0.5
        self.messages: list[str] = []
        self.enums: dict[str, list[str]] = {}
        self.extension_numbers = iter(range(1000, 2000))

    def file(self) -> str:
        root = self.plan(f".{self.package}" if self.package else "", 0)
        head = [f'syntax = "proto{3 if self.proto3 else 2}";']
        imports = [f'import {self.random.choice(["", "", "public "])}"{path}";' for path in self.random.sample(IMPORTS, len(IMPORTS))]
        rest = [*imports, *self.option_lines("file"), *self.definitions(root), *(self.service(root) for _ in self.some(1))]
        if self.package:
            rest.append(f"package {self.package};")
        return self.random.choice(["\n", "\r\n", " /* é */ ", " // {\n"]).join(head + self.shuffled(rest))

    def plan(self, name: str, depth: int) -> Scope:
        # Without a package, these would be the names of packages too.
        scope = Scope(name, set() if name else {"google", "opt"})
        for _ in range(self.random.randint(1 if depth == 0 else 0, 3 - depth)):
            self.messages.append(f"{name}.{self.name(scope)}")
            scope.messages.append(self.plan(self.messages[-1], depth + 1))
        for _ in self.some(1):
            scope.enums.append((self.name(scope), [self.name(scope, "V") for _ in range(self.random.randint(1, 3))]))
            self.enums[f"{name}.{scope.enums[-1][0]}"] = scope.enums[-1][1]
        return scope

    def name(self, scope: Scope, start: str = "") -> str:
        name = start + self.random.choice(NAMES)
        while name.lower().replace("_", "") in scope.taken:
            name += str(self.random.randint(0, 9))
        scope.taken.add(name.lower().replace("_", ""))
        return name

    def definitions(self, scope: Scope) -> list[str]:
        messages = [f"message {nested.name.rsplit('.')[-1]} {self.body(nested)}" for nested in scope.messages]
        return messages + [self.enum(*enum) for enum in scope.enums] + [self.extend(scope) for _ in self.some(0 if self.proto3 else 1)]

    def body(self, scope: Scope) -> str:
        numbers = iter(self.random.sample([*range(1, 40), 3000, 2**29 - 200], 30))
        parts = [*self.definitions(scope), *self.option_lines("message"), *(self.field(scope, numbers) for _ in self.some(5))]
        for _ in self.some(1):
            fields = [self.field(scope, numbers, "") for _ in range(self.random.randint(1, 3))]
            parts.append(f"oneof {self.name(scope, 'o')} {{ {' '.join(fields + self.option_lines('oneof'))} }}")
        for _ in self.some(2):
            name = self.name(scope, "m")
            parts.append(f"map<{self.random.choice(KEYS)}, {self.type()}> {name} = {next(numbers)}{self.brackets(self.options('field'))};")
        parts += self.random.sample(
            ["reserved 70, 50 to 60;", f"reserved {2**29 - 9} to max;", "reserved 'z', \"_y\";", ";"], self.random.randint(0, 2)
        )
        if not self.proto3:
            parts.append(f"extensions 1000 to 1999{self.random.choice(['', ', 2500'])}{self.brackets(self.options('range'))};")
        return "{\n" + "\n".join(self.shuffled(parts)) + "\n}"

    def field(self, scope: Scope, numbers: Iterator[int], label: str | None = None, is_extension: bool = False) -> str:
        if label is None:
            label = self.random.choice(["", "", "optional", "repeated"] if self.proto3 else ["optional"] * 6 + ["repeated"] * 3 + ["required"])
        options = self.options("field")
        if not self.proto3 and self.chance(0.1):
            # The field of a group has its name in lower case.
            name = self.name(scope, "G")
            return f"{label} group {name} = {next(numbers)}{self.brackets(options)} {self.body(Scope(f'{scope.name}.{name}'))}"

        kind, name = self.type(), self.name(scope)
        is_message = kind not in SCALARS and kind not in self.enums
        label = "optional" if label == "required" and is_message else label
        if not self.proto3 and label != "repeated" and not is_message and self.chance(0.5):
            options.append(f"default = {self.constant(kind)}")
        if label == "repeated" and not is_message and kind not in ("string", "bytes") and self.chance(0.5):
            options.append(f"packed = {self.constant('bool')}")
        if not is_extension and self.chance(0.1):
            options.append(f'json_name = "{name} é"')
        if self.chance(0.1):
            options += [f"(.opt.limit) = {self.constant('double')}", f"(.opt.size) = {self.constant('uint64')}", "(.opt.level) = HIGH"]
        return f"{label} {kind} {name} = {next(numbers)}{self.brackets(options)};"

    def extend(self, scope: Scope) -> str:
        labels = self.random.choices(["optional", "repeated"], k=self.random.randint(1, 2))
        return (
            f"extend {self.random.choice(self.messages)} {{ {' '.join(self.field(scope, self.extension_numbers, label, True) for label in labels)} }}"
        )

    def enum(self, name: str, values: list[str]) -> str:
        numbers = [0, *self.random.sample([1, 2, -1, -(2**31), 77], len(values) - 1)]
        parts = [f"{value} = {number}{self.brackets(self.options('value'))};" for value, number in zip(values, numbers)]
        parts += self.random.sample(["reserved 9, -9 to -5;", "reserved 100 to max;", "reserved 'GONE';"], self.random.randint(0, 2))
        return f"enum {name} {{ {' '.join(parts + self.option_lines('enum'))} }}"

    def service(self, file: Scope) -> str:
        scope = Scope("")
        parts = self.option_lines("service")
        for _ in self.some(3):
            takes, returns = (self.random.choice(["", "stream "]) + self.random.choice(self.messages) for _ in range(2))
            parts.append(f"rpc {self.name(scope)}({takes}) returns ({returns}) {{ {' '.join(self.option_lines('method'))} }}")
        return f"service {self.name(file)} {{ {' '.join(parts)} }}"

    def type(self) -> str:
        return self.random.choice(self.random.choice([SCALARS, SCALARS, self.messages, list(self.enums) or WELL_KNOWN, WELL_KNOWN]))

    def constant(self, kind: str) -> str:
        if kind in INTEGERS:
            value = self.random.choice([*INTEGERS[kind], 0, 1, self.random.randint(*INTEGERS[kind])])
            return self.random.choice([str(value), hex(value), oct(value).replace("o", "")])
        if kind in ("string", "bytes"):
            letters = LETTERS + ([r"\377", r"\0 ", r"\xfe "] if kind == "bytes" else [])
            return '"' + "".join(self.random.choices(letters, k=self.random.randint(0, 4))) + '"'
        return self.random.choice(self.enums.get(kind) or (["true", "false"] if kind == "bool" else FLOATS))

    def options(self, element: str) -> list[str]:
        if not self.chance(0.2):
            return []
        options = [f"(.opt.{element}_tags) = {self.constant('string')}" for _ in self.some(2)]
        if element not in ("oneof", "range") and self.chance(0.5):
            options.append(f"deprecated = {self.constant('bool')}")
        whole = [f"(.opt.{element}) = {self.rule(0)}"]
        in_parts = [f"(.opt.{element}).inner.ratio = {self.constant('float')}", f"(.opt.{element}).(.opt.weight) = {self.constant('double')}"]
        return self.shuffled(options + self.random.choice([[], whole, whole, in_parts]))

    def rule(self, depth: int) -> str:
        parts = [f"{name}: {self.constant(kind)}" for name, kind in [("text", "string"), ("note", "string"), ("data", "bytes"), ("ratio", "float")]]
        parts += [
            f"numbers: [{self.constant('sint64')}, 2]",
            "numbers: 3",
            "level: LOW",
            "Part { on: true }",
            f"[opt.weight]: {self.constant('double')}",
        ]
        parts += [f"sizes {{ key: '{key}' value: {self.constant('int32')} }}" for key in "abc"]
        if depth < 2:
            parts += [f"inner {self.rule(depth + 1)}", f"all: [{self.rule(depth + 1)}, {{}}]"]
        return "{ " + self.random.choice([" ", ", ", "; "]).join(self.random.sample(parts, self.random.randint(0, 5))) + " }"

    def option_lines(self, element: str) -> list[str]:
        return [f"option {option};" for option in self.options(element)]

    def brackets(self, options: list[str]) -> str:
        return f" [{', '.join(options)}]" if options else ""

    def some(self, most: int) -> range:
        return range(self.random.randint(0, most))

    def chance(self, share: float) -> bool:
        return self.random.random() < share

    def shuffled(self, items: list[str]) -> list[str]:
        return self.random.sample(items, len(items))
