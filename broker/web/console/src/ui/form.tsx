// Fields, and the dialogs in which the user changes something.

import type { ComponentChildren, InputHTMLAttributes } from "preact";
import { useContext, useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Operations } from "../api";
import { messageOf } from "../request";
import { SessionContext, useAllowed } from "../session";
import { Icon } from "./icon";
import { type Children, Notice, Sentence } from "./parts";

/** The values of a form by name. */
export type Values = Record<string, string>;

type FieldProps = { label: string; name: string; hint?: ComponentChildren; initial?: string };

export function valuesOf(form: HTMLFormElement): Values {
  return Object.fromEntries(new FormData(form)) as Values;
}

/** Returns the lines of a text that have the form NAME=VALUE, as pairs. */
export function pairsOf(text = ""): [string, string][] {
  const lines = text.split(/\r?\n/).filter((line) => line.trim());
  return lines.map((line) => {
    const at = line.indexOf("=");
    if (at < 0) throw new Error(`The line “${line}” has no “=”: write NAME=VALUE.`);
    return [line.slice(0, at).trim(), line.slice(at + 1).trim()];
  });
}

type Control = (shared: { id: string; name: string; "aria-describedby"?: string }) => ComponentChildren;

function Labelled({ label, name, hint, children }: FieldProps & { children: Control }) {
  const id = useId();
  return (
    <div class={`field field-${name}`}>
      <label for={id}>{label}</label>
      {children({ id, name, "aria-describedby": hint ? `${id}-hint` : undefined })}
      {hint && <small id={`${id}-hint`}>{hint}</small>}
    </div>
  );
}

type InputProps = Pick<InputHTMLAttributes, "required" | "placeholder" | "min" | "max" | "step" | "autocomplete"> & {
  type?: "number" | "password" | "search" | "datetime-local";
};

export function Field({ label, name, hint, initial, ...input }: FieldProps & InputProps) {
  const plain = { autocomplete: "off", autocapitalize: "off", spellcheck: false, ...input } as object;
  return (
    <Labelled label={label} name={name} hint={hint}>
      {(shared) => <input {...shared} {...plain} defaultValue={initial} />}
    </Labelled>
  );
}

export function Lines({ rows, placeholder, ...field }: FieldProps & { rows: number; placeholder?: string }) {
  return (
    <Labelled {...field}>
      {(shared) => (
        <textarea {...shared} rows={rows} placeholder={placeholder} spellcheck={false} defaultValue={field.initial} />
      )}
    </Labelled>
  );
}

export function Checkbox({ label, name, initial }: FieldProps) {
  return (
    <label class="check">
      <input type="checkbox" name={name} value="1" defaultChecked={!!initial} />
      {label}
    </label>
  );
}

/** `options` are pairs of a value and its text. */
export function Choice(props: FieldProps & { options: string[][]; onInput?: (value: string) => void }) {
  const [chosen, setChosen] = useState(props.initial);
  const value = props.options.some(([value]) => value === chosen) ? chosen : props.options[0]?.[0];
  const choose = (value: string) => {
    setChosen(value);
    props.onInput?.(value);
  };
  return (
    <Labelled {...props}>
      {(shared) => (
        <select {...shared} value={value} onInput={(event) => choose(event.currentTarget.value)}>
          {props.options.map(([value, text]) => (
            <option key={value} value={value}>
              {text}
            </option>
          ))}
        </select>
      )}
    </Labelled>
  );
}

/** Focuses the first field of a dialog, or else its first button, unless the focus is on something that it shows. */
function keepFocusIn(dialog: HTMLDialogElement) {
  const shown = (selector: string) =>
    [...dialog.querySelectorAll<HTMLElement>(selector)].find((control) => control.checkVisibility());
  (shown(":focus") ?? shown("input, select, textarea") ?? shown("button"))?.focus();
}

type FormProps = Children & {
  /** The text of the button that submits. */
  verb: string;
  isDangerous?: boolean;
  /** What the user must type before the form can be submitted. */
  confirm?: string;
  /** If it throws, the form shows the error. */
  submit: (values: Values) => Promise<unknown>;
  cancel?: () => void;
  cancelVerb?: string;
};

export function Form({ verb, isDangerous, confirm, submit, cancel, cancelVerb = "Cancel", children }: FormProps) {
  const [state, setState] = useState<{ isBusy?: boolean; error?: string }>({});
  const [typed, setTyped] = useState("");
  const element = useRef<HTMLFormElement>(null);
  // The steps of a dialog are forms. When one comes or goes, the button that had the focus is no longer shown.
  useLayoutEffect(() => {
    const dialog = element.current?.closest("dialog");
    const refocus = () => void setTimeout(() => dialog && keepFocusIn(dialog));
    refocus();
    return refocus;
  }, []);
  const send = async (form: HTMLFormElement) => {
    if (state.isBusy) return;
    setState({ isBusy: true });
    try {
      await submit(valuesOf(form));
      setState({});
    } catch (error) {
      setState({ error: messageOf(error) });
    }
  };
  return (
    <form
      ref={element}
      class="form"
      onInput={(event) => setTyped(valuesOf(event.currentTarget).confirm ?? "")}
      onSubmit={(event) => {
        event.preventDefault();
        send(event.currentTarget);
      }}
    >
      {children}
      {confirm !== undefined && <Field label={`Type “${confirm}” to confirm`} name="confirm" />}
      {state.error && (
        <Notice>
          <Sentence text={state.error} />
        </Notice>
      )}
      <div class="buttons">
        {cancel && (
          <button type="button" onClick={cancel}>
            {cancelVerb}
          </button>
        )}
        <button
          type="submit"
          class={isDangerous ? "danger" : "primary"}
          // A disabled button would lose the focus.
          aria-disabled={state.isBusy}
          disabled={confirm !== undefined && typed.trim() !== confirm.trim()}
        >
          {verb}
        </button>
      </div>
    </form>
  );
}

function Dialog({ title, close, children }: { title: string; close: () => void } & Children) {
  const dialog = useRef<HTMLDialogElement>(null);
  const id = useId();
  useLayoutEffect(() => {
    const opener = document.activeElement as HTMLElement | null;
    dialog.current?.showModal();
    return () => void setTimeout(() => opener?.focus());
  }, []);
  return (
    <dialog ref={dialog} aria-labelledby={id} onClose={close}>
      <h2 id={id}>{title}</h2>
      {children}
      <button type="button" class="quiet close" aria-label="Close" onClick={close}>
        <Icon name="close" />
      </button>
    </dialog>
  );
}

type ActionProps = {
  label: string;
  /** The title of the dialog, if it says more than the label. */
  title?: string;
  look?: "primary" | "small";
  onlyReads?: boolean;
  /** Kafka's name of what the user must be allowed to do with the cluster. */
  needs?: Operations[number];
  children: (close: () => void) => ComponentChildren;
};

/**
 * A button that opens a dialog. It is left out if the user lacks what it `needs`, or if it changes something where the
 * console may only read.
 */
export function Action({ label, title = label, look, onlyReads, needs, children }: ActionProps) {
  const [isOpen, setOpen] = useState(false);
  const close = () => setOpen(false);
  const [{ may_change }, { cluster }] = [useContext(SessionContext), useAllowed()];
  if ((!may_change && !onlyReads) || (needs && !cluster.includes(needs))) return null;
  return (
    <>
      <button
        type="button"
        class={look}
        aria-label={look === "small" ? title : undefined}
        onClick={() => setOpen(true)}
      >
        {look === "primary" && <Icon name="plus" />}
        {label}
      </button>
      {isOpen && (
        <Dialog title={title} close={close}>
          {children(close)}
        </Dialog>
      )}
    </>
  );
}

/** An action whose dialog is one form, and closes when that succeeds. */
export function FormAction(props: Omit<ActionProps, "children"> & Omit<FormProps, "verb"> & { verb?: string }) {
  return (
    <Action {...props}>
      {(close) => (
        <Form verb={props.label} {...props} cancel={close} submit={(values) => props.submit(values).then(close)} />
      )}
    </Action>
  );
}
