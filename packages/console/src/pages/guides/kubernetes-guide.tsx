import { words } from '@lockstep/contract/command-line';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { formatCommand } from '../../api/command-line.ts';
import { useSession } from '../../api/session.ts';
import { usePageState } from '../../forms/use-draft.ts';
import { buildMountLink } from '../mounts/mount-list.tsx';
import { advance, Guide, initialProgress, MountStep, ResourceStep } from './steps.tsx';

/** Guides the user to an auth method with which pods log in. */
export function KubernetesGuide({ path }: { readonly path: string }): JSX.Element {
  const [progress, setProgress] = usePageState(initialProgress);
  const [role, setRole] = useState('');
  const { namespace } = useSession();
  const { step, mount } = progress;
  return (
    <Guide title="Set up Kubernetes login" steps={['Mount', 'API server', 'Role', 'Done']} progress={progress}>
      {step === 0 ? <MountStep settings={{ type: 'kubernetes' }} isAuth path={path} onDone={setProgress} /> : null}
      {step === 1 ? (
        <>
          <p>
            The API server reviews each pod's token. The reviewer's service account needs the cluster role{' '}
            <code>system:auth-delegator</code>.
          </p>
          {namespace === '' ? null : (
            <p>A namespace cannot use the node's pod, so enter the API server's address and its CA certificate.</p>
          )}
          <ResourceStep
            mount={mount}
            path="config"
            name=""
            isNew={false}
            onSaved={({ entry }) => setProgress(advance(progress, entry))}
          />
        </>
      ) : null}
      {step === 2 ? (
        <>
          <p>A role grants policies to the pods of certain service accounts.</p>
          <ResourceStep
            mount={mount}
            path="role"
            name=""
            isNew
            presets={{ token_ttl: '1h' }}
            onSaved={({ name, entry }) => {
              setRole(name);
              setProgress(advance(progress, entry));
            }}
          />
        </>
      ) : null}
      {step === 3 ? (
        <>
          <p class="verdict">The login is configured. To test it, run this in a pod:</p>
          <pre>
            {formatCommand(
              'login',
              namespace,
              words`--method=kubernetes --path=${mount.slice('auth/'.length)} role=${role}`,
            )}
          </pre>
          <a href={buildMountLink(mount)}>Show its roles</a>
        </>
      ) : null}
    </Guide>
  );
}
