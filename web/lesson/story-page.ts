import {createElement} from '../element.ts';
import {challenges} from './challenges.ts';
import {paragraph, showSandbox, showText} from './lesson-view.ts';
import {Sandbox} from './sandbox.ts';
import {chapters} from './story.ts';

const contents = [
	...chapters.map(({name, title}) => ({title, href: `#${name}`})),
	{title: 'The real chat', href: '#chat'},
];

/** Every step of the story, in order. */
const positions = chapters.flatMap(({name, steps}, chapter) =>
	steps.map((_, step) => ({chapter, step, href: step === 0 ? `#${name}` : `#${name}/${step + 1}`})),
);

/**
 * Returns the index in `positions` of the step in the URL, or -1 for the cover page. An unknown step falls
 * back to the start of its chapter.
 */
function currentIndex(): number {
	const indexOf = (hash: string) => positions.findIndex(({href}) => href === hash);
	return Math.max(indexOf(location.hash), indexOf(location.hash.split('/')[0]!));
}

/** Goes one step forward or back. Going forward from the last step opens the chat playground. */
export function turnPage(by: 1 | -1): void {
	const index = currentIndex() + by;
	if (index === positions.length) location.assign('#chat');
	else location.replace(positions[index]?.href ?? '#story');
}

/** Shows the cover page, with an example of the conflicting decisions that Paxos prevents. */
function showCover(): void {
	const {tampering, solution} = challenges[0]!;
	const sandbox = new Sandbox({tampering}, solution);
	showText({
		contents,
		current: -1,
		kicker: 'An interactive guide to consensus',
		title: 'Can you break Paxos?',
		body: [
			paragraph(
				'lead',
				'Paxos lets machines agree even when some of them crash. In this run one of its rules is switched off, so r0 decides {A} while r1 decides {B}. Learn what each rule is for, then break them yourself.',
			),
			paragraph(
				'small',
				'Every diagram is drawn from a run of real consensus code. Turn the pages with the buttons or the arrow keys.',
			),
		],
		controls: [
			{label: '← Back', run: undefined},
			{label: 'Start →', run: () => turnPage(1), isPrimary: true},
		],
	});
	showSandbox(sandbox, sandbox.trace.lastId);
}

/** Shows the story step selected by the URL fragment. */
export function showStory(): void {
	const index = currentIndex();
	if (index === -1) showCover();
	else showStep(index);
}

function showStep(index: number): void {
	const {chapter, step} = positions[index]!;
	const {cluster, steps, title} = chapters[chapter]!;
	const {moves, text, textbook, challenge} = steps[step]!;
	const sandbox = new Sandbox(
		cluster,
		steps.slice(0, step).flatMap(each => each.moves),
	);
	const before = sandbox.trace.lastId;
	for (const move of moves) sandbox.play(move);

	const isLast = index === positions.length - 1;
	const body = [paragraph('lead', text)];
	if (textbook) body.push(paragraph('aside', textbook));
	if (challenge) {
		const label = isLast ? 'Go to the challenges' : `Break this rule in challenge ${challenge}`;
		body.push(createElement('p', {}, createElement('a', {href: `#challenge/${challenge}`}, label)));
	}

	showText({
		contents,
		current: chapter,
		kicker: `Chapter ${chapter + 1} · step ${step + 1} of ${steps.length}`,
		title,
		body,
		controls: [
			{label: '← Back', run: () => turnPage(-1)},
			{label: isLast ? 'The real chat →' : 'Next →', run: () => turnPage(1), isPrimary: true},
		],
	});
	showSandbox(sandbox, before);
}
