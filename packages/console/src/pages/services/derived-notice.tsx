import type { JSX } from 'preact';
import { readService } from '../../api/services.ts';
import { useSession } from '../../api/session.ts';
import { useQuery } from '../../api/use-query.ts';
import { buildLink } from '../../router.ts';

/** Says that the policy or role at an API path belongs to a service. A matching name alone does not prove that. */
export function DerivedNotice({ path }: { readonly path: string }): JSX.Element | null {
  const { request, permissions } = useSession();
  const name = /(?:^sys\/policies\/acl\/service\/|\/roles?\/service-)([^/]+)$/.exec(path)?.[1] ?? '';
  const isReadable = name !== '' && permissions.can(`sys/services/${name}`, 'read');
  const [query] = useQuery(
    path,
    async (signal) => isReadable && (await readService(request, name, signal)).value.derived.includes(path),
  );
  return query.kind === 'loaded' && query.value ? (
    <p class="verdict late" role="note">
      This belongs to the service <a href={buildLink('services', [name])}>{name}</a>. Only the server can write or
      delete it. Change the service or its owner record instead.
    </p>
  ) : null;
}
