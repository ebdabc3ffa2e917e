import type { ObjectKind, ObjectReference } from '@lockstep/reports/access-reports';
import type { ComponentChildren, JSX } from 'preact';
import { canReadReport } from '../api/access-reports.ts';
import { formatNamespace, isWithinNamespace, normalizeNamespace } from '../api/namespace-path.ts';
import { useSession } from '../api/session.ts';
import { buildLink, buildNamespaceUrl, selectNamespace } from '../router.ts';

interface NamespacedLinkProps {
  /** A path from the root namespace. Defaults to the selected namespace. */
  readonly namespace?: string | undefined;
  /** Without it, the link is plain text. */
  readonly href: string | undefined;
  readonly children: ComponentChildren;
}

/** Link to a page of any namespace. It names the namespace unless that is the selected one. */
export function NamespacedLink({ namespace, href, children }: NamespacedLinkProps): JSX.Element {
  const session = useSession();
  const target = normalizeNamespace(namespace ?? session.namespace);
  const isLocal = target === session.namespace;
  const follow = (event: MouseEvent): void => {
    if (isLocal || event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    selectNamespace(target, href);
  };
  return (
    <span>
      {href === undefined || !isWithinNamespace(target, session.tokenNamespace) ? (
        children
      ) : (
        <a href={isLocal ? href : buildNamespaceUrl(target, href)} onClick={follow}>
          {children}
        </a>
      )}
      {isLocal ? null : <small> in {formatNamespace(target)}</small>}
    </span>
  );
}

interface PrincipalLinkProps {
  readonly namespace?: string | undefined;
  /** Any name that `sys/access/principal` accepts, except a credential. If it is empty, the link is plain text. */
  readonly path: string;
  readonly name: string;
  /** Replaces an entity's generated name. */
  readonly login_name?: string;
}

export function PrincipalLink({ namespace, path, name, login_name: loginName }: PrincipalLinkProps): JSX.Element {
  const isLinked = canReadReport(useSession().permissions, 'principal') && path !== '';
  return (
    <NamespacedLink namespace={namespace} href={isLinked ? buildPrincipalLink(path) : undefined}>
      {loginName ?? name}
    </NamespacedLink>
  );
}

export function buildPrincipalLink(path: string): string {
  return buildLink('access', ['principal', path]);
}

/** Returns the API path of an entity, or an empty string for an empty ID. */
export function getEntityPath(id: string): string {
  return id === '' ? '' : `identity/entity/id/${id}`;
}

/**
 * Link to the report on a path, or on the folder that `FOLDER/*` covers. Unlike a secret's page, it reads no secret.
 */
export function PathLink({ namespace, path }: Pick<PrincipalLinkProps, 'namespace' | 'path'>): JSX.Element {
  const target = path.replace(/\/\*$/, '/');
  const isLinked = canReadReport(useSession().permissions, 'path') && !/\*$|(^|\/)\+(\/|$)|\{\{/.test(target);
  return (
    <NamespacedLink namespace={namespace} href={isLinked ? buildLink('access', ['path', target]) : undefined}>
      <code>{path}</code>
    </NamespacedLink>
  );
}

/** Names the kind of an object. The reports call the users and groups of an auth method roles. */
export function formatKind({ kind, path }: { readonly kind: ObjectKind; readonly path: string }): string {
  if (kind !== 'role') return kind === 'secret-id' ? 'secret ID' : kind;
  const [, mount = '', noun = 'role'] = /^auth\/(.+?)\/(role|user|group|cert)s?\//.exec(path) ?? [];
  return `${mount} ${noun}`.trim();
}

/** Links to objects, each with its kind, joined by arrows. */
export function ObjectChain({ objects }: { readonly objects: readonly ObjectReference[] }): JSX.Element {
  return (
    <>
      {objects.map((object, index) => (
        <span key={object.path}>
          <small>
            {index === 0 ? '' : ' → '}
            {object.derived_from?.kind ?? formatKind(object)}
          </small>{' '}
          <PrincipalLink {...object} name={object.derived_from?.name ?? object.name} />
        </span>
      ))}
    </>
  );
}
