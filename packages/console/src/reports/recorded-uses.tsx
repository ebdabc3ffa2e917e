import type { ReportedCaller, ReportedUse } from '@lockstep/reports/access-reports';
import type { JSX } from 'preact';
import { RelativeTime } from '../components/time.tsx';
import { ObjectChain, PathLink, PrincipalLink } from './links.tsx';
import type { Columns } from './paged-list.tsx';

/** The columns of a table of recorded uses. */
export const recordedUseColumns: Columns<ReportedUse> = {
  Caller: ({ caller }) => <Caller {...caller} />,
  Request: (use) => (
    <>
      {use.capability}
      {use.event_type === undefined ? '' : ` (${use.event_type})`}{' '}
      <PathLink namespace={use.namespace} path={use.display_path} />
      {use.is_merged ? <p class="muted">Some paths below it; the record does not say which</p> : null}
      {use.read_at === undefined ? null : <p class="muted">Moved or copied; read at {use.read_at || 'another path'}</p>}
    </>
  ),
  'Last use': (use) => (
    <>
      <RelativeTime time={use.last_used} />
      {use.address === '' ? null : <p class="muted">from {use.address}</p>}
    </>
  ),
};

function Caller({ name, namespace, entity, role, hosts, token_policies: policies }: ReportedCaller): JSX.Element {
  return (
    <>
      <PrincipalLink namespace={namespace} path={entity?.path ?? ''} name={name} />
      {hosts.map((host) => (
        <span key={host.path}>
          {' on '}
          <PrincipalLink {...host} />
        </span>
      ))}
      {/* An entity can have policies that its token does not name. */}
      {role === null && policies.length === 0 && entity !== null ? null : (
        <p class="muted">
          {role === null ? `token with ${policies.join(', ') || 'no policy'}` : <ObjectChain objects={[role]} />}
        </p>
      )}
    </>
  );
}
