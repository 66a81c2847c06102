import {expect, test} from '@jest/globals';
import stringWidth from 'string-width';
import {graphemesOf, measure} from '../../../source/screen/text/text-pieces.ts';

const segmenter = new Intl.Segmenter();

const differs = (text: string): boolean =>
	graphemesOf(text).join('|') !== Array.from(segmenter.segment(text), ({segment}) => segment).join('|');

test('splits every character of the basic plane from its neighbours as Intl.Segmenter does', () => {
	const characters = Array.from({length: 0x10000}, (_, code) => String.fromCharCode(code));
	// The loop is slow in Jest's sandbox, and ideographs, syllables and private characters are each all alike.
	const varied = characters.filter(each => !/[\u3401-\u9fff\uac20-\ud7a3\ue001-\uf8ff]/.test(each));
	expect(varied.filter(each => differs(`가${each}${each}\n${each}a`))).toEqual([]);
	expect(varied.filter(each => each !== '\u009b' && measure(each) !== stringWidth(each))).toEqual([]);
});

test('splits and measures every sequence of three samples as a whole text would be', () => {
	const samples = [...'aż漢가ᄀ\u1161\u0301\u200d\ufe0f\u20e3❤1👩🏽🇵🇱क\u094dषิำ\u0600ｶﾞ'];
	const texts = samples.flatMap(one => samples.flatMap(two => samples.map(three => one + two + three + one)));
	expect(texts.filter(text => differs(text) || measure(text) !== stringWidth(text))).toEqual([]);
});
