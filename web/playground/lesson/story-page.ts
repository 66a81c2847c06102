import {createElement} from '../../element.ts';
import {remember} from '../../tab-storage.ts';
import {paragraph, showSandbox, showText} from './lesson-view.ts';
import {Sandbox} from './sandbox.ts';
import {chapters, paperLink} from './story.ts';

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
	else location.assign(positions[index]?.href ?? '#story');
}

/** Shows the cover page, beside the first chapter's diagram before anything has happened. */
function showCover(): void {
	showText({
		contents,
		current: -1,
		kicker: 'An interactive guide',
		title: 'Can you break Paxos?',
		body: [
			paragraph(
				'lead',
				'Several computers run one chat. Any of them can crash, and the network between them can delay or lose what they send. How can they still agree on which message came first?',
			),
			paragraph(
				'lead',
				'**Paxos** is a set of rules that achieves this. See why each rule is there, then switch it off and do your worst. We begin with one server, named r0.',
			),
			paragraph(
				'small',
				`Every diagram is drawn from a run of real code, which follows Leslie Lamport’s ${paperLink}. Turn the pages with the buttons or the arrow keys.`,
			),
		],
		controls: [
			{label: '← Back', run: undefined},
			{label: 'Start →', run: () => turnPage(1), isPrimary: true},
		],
	});
	showSandbox(new Sandbox(chapters[0]!.cluster), {highlightAfter: 0});
}

export function showStory(): void {
	const index = currentIndex();
	remember('story', positions[index]?.href ?? '#story');
	if (index === -1) showCover();
	else showStep(index);
}

function showStep(index: number): void {
	const {chapter, step} = positions[index]!;
	const {cluster, steps, title} = chapters[chapter]!;
	const {moves, text, textbook, challenge} = steps[step]!;
	const unexplained = positions
		.slice(index + 1)
		.flatMap(later => chapters[later.chapter]!.steps[later.step]!.introduces ?? []);
	const sandbox = new Sandbox(
		{...cluster, showsViews: !unexplained.includes('view')},
		steps.slice(0, step).flatMap(each => each.moves),
	);
	const highlightAfter = sandbox.trace.lastId;
	for (const move of moves) sandbox.play(move);

	const isLast = index === positions.length - 1;
	const body = [paragraph('lead', text)];
	if (textbook) body.push(paragraph('aside', textbook));
	if (challenge) {
		const label = isLast ? 'Go to the challenges' : `Try it in challenge ${challenge}`;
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
	showSandbox(sandbox, {highlightAfter, unexplained});
}
