import type { ComponentChildren, JSX } from 'preact';
import type { Refusal } from '../api/ask.ts';
import { linkTo } from '../place.ts';

/** What a node said, and the id by which it explains a refusal, which is long and for machines. */
function partsOfRefusal(message: string): { readonly words: string; readonly id: string | undefined } {
  const hint = /\s*(?:\* to see why: )?lockstep policy explain (\S+)/.exec(message);
  return hint === null ? { words: message, id: undefined } : { words: message.replace(hint[0], ''), id: hint[1] };
}

function SeeWhy({ id }: { readonly id: string | undefined }): JSX.Element | null {
  return id === undefined ? null : <a href={linkTo('access', ['why'], { id })}>See which rule is missing</a>;
}

/** What went wrong with something that one did; nothing while all is well. */
export function Trouble({ text }: { readonly text: string }): JSX.Element | null {
  const { words, id } = partsOfRefusal(text);
  return text === '' ? null : (
    <p class="trouble" role="alert">
      {words} <SeeWhy id={id} />
    </p>
  );
}

/** A refusal, in the node's own words, and what one can do about it. */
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
  if (status === 0) return 'No answer';
  if (status === 403) return `You may not see ${where}`;
  if (status === 404) return `There is no ${where === 'this' ? 'such thing' : where}`;
  return `The node refused`;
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
      Reading {what} …
    </p>
  );
}
