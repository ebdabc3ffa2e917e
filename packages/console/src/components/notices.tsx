import type { ComponentChildren, JSX } from 'preact';
import type { Refusal } from '../api/ask.ts';
import { linkTo } from '../place.ts';

/** Splits an error message into its readable text and the ID for `policy explain`. */
function partsOfRefusal(message: string): { readonly words: string; readonly id: string | undefined } {
  const hint = /\s*(?:\* to see why: )?lockstep policy explain (\S+)/.exec(message);
  return hint === null ? { words: message, id: undefined } : { words: message.replace(hint[0], ''), id: hint[1] };
}

function SeeWhy({ id }: { readonly id: string | undefined }): JSX.Element | null {
  return id === undefined ? null : <a href={linkTo('access', ['why'], { id })}>See which rule is missing</a>;
}

/** Shows the error from a user action. Renders nothing if `text` is empty. */
export function Trouble({ text }: { readonly text: string }): JSX.Element | null {
  const { words, id } = partsOfRefusal(text);
  return text === '' ? null : (
    <p class="trouble" role="alert">
      {words} <SeeWhy id={id} />
    </p>
  );
}

/** Shows an API error, with a link to the explanation if permission was denied. */
export function Refused({ error, where }: { readonly error: Refusal; readonly where?: string }): JSX.Element {
  const { words, id } = partsOfRefusal(error.message);
  return (
    <div class="notice refused" role="alert">
      <strong>{headline(error.status, where)}</strong>
      <p>{words}</p>
      <SeeWhy id={id} />
    </div>
  );
}

function headline(status: number, where = 'this'): string {
  if (status === 0) return 'No response';
  if (status === 403) return `You do not have access to ${where}`;
  if (status === 404) return `Could not find ${where === 'this' ? 'this resource' : where}`;
  return `Request failed`;
}

export function Empty({
  title,
  children,
}: {
  readonly title: string;
  readonly children?: ComponentChildren;
}): JSX.Element {
  return (
    <div class="notice empty">
      <strong>{title}</strong>
      {children}
    </div>
  );
}

export function Reading({ what }: { readonly what: string }): JSX.Element {
  return (
    <p class="reading" role="status">
      Loading {what} …
    </p>
  );
}
