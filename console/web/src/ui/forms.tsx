// Form fields and dialogs.
import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { beginAction, type Failure, toFailure } from "../api";
import { useText } from "../text";
import { Icon } from "./icons";
import { ErrorNotice } from "./layout";

export function Field(props: { label: string; hint?: string; children: ComponentChildren }) {
  return (
    // biome-ignore lint/a11y/noLabelWithoutControl: the control is the child that the caller passes
    <label class="field">
      <span>{props.label}</span>
      {props.children}
      {props.hint && <small>{props.hint}</small>}
    </label>
  );
}

export function Checkbox(props: { label: string; checked: boolean; set: (checked: boolean) => void }) {
  return (
    <label class="checkbox">
      <input type="checkbox" checked={props.checked} onChange={(e) => props.set(e.currentTarget.checked)} /> {props.label}
    </label>
  );
}

/** Dialog is a modal dialog. It is open for as long as it is rendered, and then gives the focus back. */
export function Dialog(props: { title: string; close: () => void; class?: string; children: ComponentChildren }) {
  const t = useText();
  const ref = useRef<HTMLDialogElement>(null);
  const heading = useId();
  useLayoutEffect(() => {
    const opener = document.activeElement;
    ref.current?.showModal();
    ref.current?.querySelector<HTMLElement>("input, select, textarea")?.focus();
    return () => queueMicrotask(() => opener instanceof HTMLElement && opener.focus({ preventScroll: true }));
  }, []);
  return (
    <dialog ref={ref} class={props.class} onClose={props.close} aria-labelledby={heading}>
      <header>
        <h2 id={heading}>{props.title}</h2>
        <button type="button" class="ghost" onClick={props.close} aria-label={t("close")}>
          <Icon name="close" />
        </button>
      </header>
      {props.children}
    </dialog>
  );
}

export interface Action {
  run: (work: () => Promise<unknown>) => void;
  busy: boolean;
  failure?: Failure;
}

/** useAction runs the request of a button, and tracks whether it is in progress and why it failed. */
export function useAction(): Action {
  const [state, set] = useState<{ busy: boolean; failure?: Failure }>({ busy: false });
  const run = (work: () => Promise<unknown>) => {
    set({ busy: true });
    beginAction();
    work().then(
      () => set({ busy: false }),
      (e) => set({ busy: false, failure: toFailure(e) }),
    );
  };
  return { run, ...state };
}

interface FormDialogProps {
  title: string;
  /** verb is the label of the submit button. */
  verb: string;
  submit: () => Promise<unknown>;
  close: () => void;
  /** preview adds a button for a dry run. */
  preview?: () => Promise<unknown>;
  /** result is shown below the fields, but not after an error, which may have made it untrue. A dialog that has this property stays open after submit. */
  result?: ComponentChildren;
  disabled?: boolean;
  danger?: boolean;
  wide?: boolean;
  command?: ComponentChildren;
  children?: ComponentChildren;
}

/** FormDialog asks for the input or the confirmation of one action, runs it, and shows its error. */
export function FormDialog(props: FormDialogProps) {
  const t = useText();
  const action = useAction();
  const { preview } = props;
  const staysOpen = "result" in props;
  const form = useRef<HTMLFormElement>(null);
  const wasBusy = useRef(false);
  useLayoutEffect(() => {
    // The buttons are always visible, but an action's error or result may be below the edge of a long dialog.
    if (wasBusy.current) form.current?.scrollIntoView({ block: "end" });
    wasBusy.current = action.busy;
  }, [action.busy]);
  const submit = (e: Event) => {
    e.preventDefault();
    action.run(async () => {
      await props.submit();
      if (!staysOpen) props.close();
    });
  };
  return (
    <Dialog title={props.title} close={props.close} class={props.wide ? "wide" : undefined}>
      <form ref={form} class="stack" onSubmit={submit}>
        {props.children}
        <ErrorNotice failure={action.failure} />
        {!action.failure && props.result}
        {props.command}
        <footer>
          <button type="button" onClick={props.close}>{t(staysOpen ? "close" : "cancel")}</button>
          {preview && <button type="button" disabled={action.busy} onClick={(e) => e.currentTarget.form?.reportValidity() && action.run(preview)}>{t("preview")}</button>}
          <button type="submit" class={props.danger ? "danger" : "primary"} disabled={action.busy || props.disabled}>{props.verb}</button>
        </footer>
      </form>
    </Dialog>
  );
}

/** DialogButton is a button that opens a dialog. */
export function DialogButton(props: { label: string; icon?: ComponentChildren; class?: string; children: (close: () => void) => ComponentChildren }) {
  const [open, setOpen] = useState(false);
  return (
    <>
      <button type="button" class={props.class} aria-haspopup="dialog" onClick={() => setOpen(true)}>
        {props.icon}
        {props.label}
      </button>
      {open && props.children(() => setOpen(false))}
    </>
  );
}

/** DeleteDialog deletes something that cannot be restored. The user confirms by typing its name. */
export function DeleteDialog(props: Pick<FormDialogProps, "verb" | "submit" | "close" | "command" | "children"> & { name: string }) {
  const t = useText();
  const [typed, setTyped] = useState("");
  return (
    <FormDialog title={props.verb + ": " + props.name} verb={props.verb} submit={props.submit} close={props.close} command={props.command} danger disabled={typed !== props.name}>
      {props.children}
      <Field label={t("typeName")}>
        <input autocomplete="off" placeholder={props.name} value={typed} onInput={(e) => setTyped(e.currentTarget.value)} />
      </Field>
    </FormDialog>
  );
}
