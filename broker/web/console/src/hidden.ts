// Shows the characters that would hide or reorder text, wherever a page has them. Names and records come from anybody.

import { type ComponentChildren, options } from "preact";

/** Control and format characters, but for tabs, line ends, and the joiners and tags that scripts and emoji need. */
const HIDDEN = /(?![\t\n\r\u{e0020}-\u{e007f}]|\u200c|\u200d)[\p{Cc}\p{Cf}\u2028\u2029]/gu;

function escaped(character: string): string {
  const digits = (character.codePointAt(0) ?? 0).toString(16).padStart(2, "0");
  return digits.length === 2 ? `\\x${digits}` : `\\u{${digits}}`;
}

/** Writes them as in `\x1b` and `\u{202e}`. */
export const visible = (text: string): string => text.replace(HIDDEN, escaped);

function shown(children: ComponentChildren): ComponentChildren {
  if (typeof children === "string") return visible(children);
  return Array.isArray(children) ? children.map(shown) : children;
}

/** Applies that to the text of all elements. The values of forms stay as they are. */
export function showHiddenCharacters(): void {
  const next = options.vnode;
  options.vnode = (node) => {
    const isValue = node.type === "textarea" || (node.type === "option" && !("value" in node.props));
    if (!isValue && node.props.children) node.props.children = shown(node.props.children);
    next?.(node);
  };
}
