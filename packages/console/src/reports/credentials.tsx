import type { ReportedHolding } from '@lockstep/reports/access-reports';
import { RelativeTime } from '../components/time.tsx';
import { formatLabel } from '../forms/schema.ts';
import { PathLink } from './links.tsx';
import type { Columns } from './paged-list.tsx';

type Credential = Omit<ReportedHolding, 'kind'> & { readonly kind: string; readonly handed_over?: boolean };

/** The columns of a table of live credentials. */
export const credentialColumns: Columns<Credential> = {
  Credential: ({ kind, name, id, handed_over: isHandedOver = false }) => (
    <>
      {formatLabel(kind)} <code>{name}</code> {isHandedOver ? <small class="caution">others may use it</small> : null}
      <small class="serial mono">{id}</small>
    </>
  ),
  'Issued by': (credential) => <PathLink {...credential} />,
  Expires: ({ expires }) => (expires === null ? 'never' : <RelativeTime time={expires} />),
};
