import type { AccessStep, IndirectGrant } from '@lockstep/reports/access-reports';
import type { JSX } from 'preact';
import { formatConditions } from './diagram.tsx';
import { ObjectChain, PathLink } from './links.tsx';
import type { Columns } from './paged-list.tsx';

export const indirectColumns: Columns<IndirectGrant> = {
  Principal: ({ principal, conditions }) => (
    <>
      <ObjectChain objects={[principal]} /> <small>{formatConditions(conditions)}</small>
    </>
  ),
  Capabilities: ({ capabilities }) => capabilities.join(', '),
  How: ({ step }) => <StepDescription {...step} />,
};

/** Shows a step with its request and conditions. */
export function StepDescription({ action, to, namespace, path, conditions }: AccessStep): JSX.Element {
  return (
    <div>
      Can {action} {to === null ? null : <ObjectChain objects={[to]} />}
      {path === '' ? null : (
        <>
          {' '}
          at <PathLink namespace={namespace} path={path} />
        </>
      )}
      {conditions.length === 0 ? null : <small> only if {conditions.join(', and ')}</small>}
    </div>
  );
}
