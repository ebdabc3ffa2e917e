import type { ObjectReference } from '@lockstep/reports/access-reports';
import { readHostGroup, readServiceRecord } from '../../../../apply/services/records.ts';
import { resolveMount } from '../../../../request/routing/resolve-mount.ts';
import type { Scope } from '../../../../request/scope.ts';
import type { ReportContext } from './context.ts';

/** Returns the service or host group that derives the policy or role at an API path, if any does. */
export function findDerivationSource(
  { runtime }: ReportContext,
  scope: Scope,
  path: string,
): ObjectReference['derived_from'] {
  const [, prefix, name] = /\/(service[/-]|hosts-)([^/]+)$/.exec(path) ?? [];
  if (name === undefined) return undefined;
  const kind = prefix === 'hosts-' ? 'host group' : 'service';
  const record = (kind === 'service' ? readServiceRecord : readHostGroup)(runtime.state(scope.mounts.service), name);
  const mount = resolveMount(runtime, scope, 'read', path);
  const isDerived = record?.derived.some((one) => one.mount === mount?.view.id && one.path === mount.relativePath);
  return isDerived === true ? { kind, name } : undefined;
}
