import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { useSession } from '../api/session.ts';
import { refusalOf } from '../api/use-read.ts';
import { Trouble } from '../components/notices.tsx';

const idle = { isSaving: false, trouble: '' };

/** The whole state in one file, sealed as it is on disk. */
export function SaveSnapshot(): JSX.Element {
  const { token } = useSession();
  const [state, setState] = useState<{ readonly isSaving: boolean; readonly trouble: string }>(idle);
  const save = async (): Promise<void> => {
    setState({ isSaving: true, trouble: '' });
    try {
      const response = await fetch('/v1/sys/storage/raft/snapshot', {
        headers: { 'X-Vault-Token': token },
        cache: 'no-store',
      });
      if (!response.ok)
        throw new Error(
          response.status === 403 ? 'your policies do not allow it' : `the node answered ${response.status}`,
        );
      const link = document.createElement('a');
      link.href = URL.createObjectURL(await response.blob());
      link.download = `lockstep-${new Date().toISOString().slice(0, 16).replace(':', '')}.snapshot`;
      link.click();
      URL.revokeObjectURL(link.href);
      setState(idle);
    } catch (error) {
      setState({ isSaving: false, trouble: refusalOf(error).message });
    }
  };
  return (
    <section>
      <h2>Snapshot</h2>
      <p>Everything that the cluster knows, in one file. Only this cluster's seals open it. Keep it elsewhere.</p>
      <button type="button" disabled={state.isSaving} onClick={() => void save()}>
        {state.isSaving ? 'Saving …' : 'Save a snapshot'}
      </button>
      <Trouble text={state.trouble} />
    </section>
  );
}
