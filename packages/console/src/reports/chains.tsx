import type { AccessChain } from '@lockstep/contract/access-reports';
import type { JSX } from 'preact';
import { formatConditions } from './diagram.tsx';
import { ObjectChain, PathLink } from './links.tsx';
import type { Columns } from './paged-list.tsx';

export const chainColumns: Columns<AccessChain> = {
  Principal: ({ principal, conditions }) => (
    <>
      <ObjectChain objects={[principal]} /> <small>{formatConditions(conditions)}</small>
    </>
  ),
  Capabilities: ({ capabilities }) => capabilities.join(', '),
  How: ({ steps }) => <ChainSteps steps={steps} />,
};

/** Shows one line for each step of a chain, with its request and conditions. */
export function ChainSteps({ steps }: Pick<AccessChain, 'steps'>): JSX.Element {
  return (
    <>
      {steps.map(({ kind, action, to, namespace, path, conditions }, at) => (
        <div key={namespace + path + to?.path}>
          {at === 0 ? 'Can' : 'Then'} {action} {to === null ? null : <ObjectChain objects={[to]} />}
          {path === '' || kind === 'runs' ? null : (
            <>
              {' '}
              at <PathLink namespace={namespace} path={path} />
            </>
          )}
          {conditions.length === 0 ? null : <small> only if {conditions.join(', and ')}</small>}
        </div>
      ))}
    </>
  );
}
