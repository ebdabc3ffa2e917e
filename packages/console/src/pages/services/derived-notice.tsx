import type { HostGroupList } from '@lockstep/reports/service-reports';
import type { JSX } from 'preact';
import { readService } from '../../api/services.ts';
import { useSession } from '../../api/session.ts';
import { useQuery } from '../../api/use-query.ts';
import { buildLink } from '../../router.ts';

interface Derivation {
  readonly kind: 'service' | 'host group';
  readonly name: string;
}

const derivedPathPattern = /(?:^sys\/policies\/acl\/(service\/|hosts-)|\/roles?\/(service-|hosts-))([^/]+)$/;

/** Finds what derives the policy or role at an API path. A matching name alone does not prove that. */
export function useDerivation(path: string): Derivation | undefined {
  const { request, permissions } = useSession();
  const [, policyPrefix, rolePrefix, name = ''] = derivedPathPattern.exec(path) ?? [];
  const kind = (policyPrefix ?? rolePrefix) === 'hosts-' ? 'host group' : 'service';
  const [query] = useQuery(path, async (signal): Promise<readonly string[]> => {
    if (name === '') return [];
    if (kind === 'service')
      return permissions.can(`sys/services/${name}`, 'read')
        ? (await readService(request, name, signal)).value.derived
        : [];
    if (!permissions.can('sys/host-groups/', 'list')) return [];
    const { data } = await request('sys/host-groups', { query: { list: 'true' }, signal });
    return (data as HostGroupList).key_info[name]?.derived ?? [];
  });
  return query.kind === 'loaded' && query.value.includes(path) ? { kind, name } : undefined;
}

export function DerivedNotice({ derivation }: { readonly derivation: Derivation | undefined }): JSX.Element | null {
  if (derivation === undefined) return null;
  const { kind, name } = derivation;
  const isService = kind === 'service';
  return (
    <p class="verdict late" role="note">
      This belongs to the {kind} <a href={isService ? buildLink('services', [name]) : buildLink('hosts')}>{name}</a>.
      Only the server can write or delete it. Change{' '}
      {isService ? 'the service or its owner record' : "the group's services or hosts"} instead.
    </p>
  );
}
