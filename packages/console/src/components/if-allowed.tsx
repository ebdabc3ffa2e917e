import type { ComponentChildren, JSX } from 'preact';
import type { Capability } from '../api/permissions.ts';
import { useSession } from '../api/session.ts';

interface IfAllowedProps {
  /** An API path, not percent-encoded. A folder, which ends with a slash, stands for any path below it. */
  readonly path: string;
  /** `write` stands for `create` or `update`. */
  readonly to?: Capability | 'write';
  readonly children: ComponentChildren;
}

/** Renders an action only if the token's policies allow it. */
export function IfAllowed({ path, to = 'write', children }: IfAllowedProps): JSX.Element | null {
  const { can, canBelow } = useSession().permissions;
  const anyOf: readonly Capability[] = to === 'write' ? ['create', 'update'] : [to];
  return (path.endsWith('/') ? canBelow : can)(path, ...anyOf) ? <>{children}</> : null;
}
