import type { ComponentChildren, JSX } from 'preact';
import { useContext } from 'preact/hooks';
import type { ApiError } from '../api/request.ts';
import { SessionContext } from '../api/session.ts';
import { buildLink } from '../router.ts';
import { CopyButton } from './masked-value.tsx';

/** Splits a permission error into its readable text and the denial ID that `lockstep policy explain` accepts. */
function parseErrorMessage(message: string): { readonly summary: string; readonly id: string | undefined } {
  const hint = /\s*(?:\* to see why: )?lockstep policy explain (\S+)/.exec(message);
  return hint === null ? { summary: message, id: undefined } : { summary: message.replace(hint[0], ''), id: hint[1] };
}

function ExplainLink({ id }: { readonly id: string | undefined }): JSX.Element | null {
  const permissions = useContext(SessionContext)?.permissions;
  if (id === undefined) return null;
  if (permissions?.can('sys/policies/explain', 'update') === true)
    return <a href={buildLink('access', ['why'], { id })}>See which rule is missing</a>;
  return <CopyButton text={id} label="Copy the denial ID for an administrator" />;
}

/** Shows the error from a user action. Renders nothing if `text` is empty. */
export function ErrorMessage({ text }: { readonly text: string }): JSX.Element | null {
  const { summary, id } = parseErrorMessage(text);
  return text === '' ? null : (
    <p class="error" role="alert">
      {summary} <ExplainLink id={id} />
    </p>
  );
}

/** Shows an API error, with a link to the explanation if permission was denied. */
export function ApiErrorNotice({
  error,
  resource,
}: {
  readonly error: ApiError;
  readonly resource?: string;
}): JSX.Element {
  const { summary, id } = parseErrorMessage(error.message);
  return (
    <div class="notice refused" role="alert">
      <strong>{formatHeadline(error.status, resource)}</strong>
      <p>{summary}</p>
      <ExplainLink id={id} />
    </div>
  );
}

function formatHeadline(status: number, resource = 'this'): string {
  if (status === 0) return 'No response';
  if (status === 403) return `You do not have access to ${resource}`;
  if (status === 404) return `Could not find ${resource === 'this' ? 'this resource' : resource}`;
  return `Request failed`;
}

export function EmptyState({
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

interface NoItemsProps {
  /** A plural, such as `roles`. */
  readonly noun: string;
  /** `none` requires that a complete search has succeeded. */
  readonly reason: 'none' | 'not-allowed' | 'not-searched';
  readonly children?: ComponentChildren;
}

/** Stands for an empty list, and says why it is empty. */
export function NoItems({ noun, reason, children }: NoItemsProps): JSX.Element {
  const titles = {
    none: `No ${noun}`,
    'not-allowed': `You may not see the ${noun}`,
    'not-searched': `The ${noun} were not searched`,
  };
  return <EmptyState title={titles[reason]}>{children}</EmptyState>;
}

export function LoadingIndicator({ resource }: { readonly resource: string }): JSX.Element {
  return (
    <p class="reading" role="status">
      Loading {resource} …
    </p>
  );
}
